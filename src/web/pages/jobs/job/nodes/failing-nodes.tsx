import type { JobNodes } from '../../../../../../dist/api-types.d.ts';
import { ActionButton } from '../../../../components/action-button.tsx';
import { Problem } from '../../../../components/dialog-parts.tsx';
import { rerunFailedNodes } from '../../../../components/run-obstacles.tsx';
import { useAttempt } from '../../../../components/use-attempt.ts';
import { countText, locale } from '../../../../format/formats.ts';
import { useAskedFor } from '../../../reruns/not-repeated.tsx';
import { rerunOrAsk } from '../../../reruns/start.ts';
import { runOnNodes } from './use-nodes.ts';

export function failingWords({ failed, nodes, away }: JobNodes['totals']): string {
  const others = away === 0 ? '' : `, and ${away.toLocaleString(locale)} ${away === 1 ? 'is' : 'are'} away`;
  return `${failed.toLocaleString(locale)} of ${countText(nodes, 'node')} failing${others}`;
}

interface Props {
  readonly nodes: JobNodes;
  readonly hasParents: boolean;
}

/** Runs a job again on all nodes on which it fails. */
export function RerunFailing({ nodes: { job, per_node: isPerNode, totals }, hasParents }: Props) {
  const { attempt, error, isBusy } = useAttempt();
  const undone = useAskedFor({ job });
  const rerun = (): Promise<unknown> => {
    if (isPerNode) return runOnNodes(job, { failing: true });
    // Only a rerun passes the values of the parents again.
    return hasParents ? rerunOrAsk(undone) : rerunFailedNodes(job);
  };
  return (
    <>
      <ActionButton
        action={isPerNode ? 'override' : 'rerun'}
        job={job}
        className="button main"
        disabled={isBusy}
        onClick={() => attempt(rerun)}
      >
        Rerun on {isPerNode ? countText(totals.failed, 'node') : 'failed nodes'}
      </ActionButton>
      <Problem error={error} />
    </>
  );
}
