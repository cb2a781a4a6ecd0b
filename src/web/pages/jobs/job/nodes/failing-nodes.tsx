import type { JobNodes } from '../../../../../../dist/api-types.d.ts';
import { ActionButton } from '../../../../components/action-button.tsx';
import { countText, locale } from '../../../../format/formats.ts';
import { failedNodesDialog } from '../../../reruns/start.ts';

export function failingWords({ failed, nodes, away }: JobNodes['totals']): string {
  const others = away === 0 ? '' : `, and ${away.toLocaleString(locale)} ${away === 1 ? 'is' : 'are'} away`;
  return `${failed.toLocaleString(locale)} of ${countText(nodes, 'node')} failing${others}`;
}

export const RerunFailing = ({ nodes }: { readonly nodes: JobNodes }) => (
  <ActionButton
    of={nodes}
    action="rerun_failed_nodes"
    className="button main"
    onClick={() => failedNodesDialog.ask({ job: nodes.job })}
  >
    Rerun on failed nodes
  </ActionButton>
);
