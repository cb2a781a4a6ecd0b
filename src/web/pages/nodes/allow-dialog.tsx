import { useId, useState } from 'react';
import type { ListedNode } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { usePlan } from '../../api/plans.ts';
import { Select } from '../../components/dialog-parts.tsx';
import { Notice } from '../../components/notice.tsx';
import { PlanDialog } from '../../components/plan-dialog.tsx';

interface Props {
  readonly node: string;
  readonly list: ListedNode['allow_list'];
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

const choices = [
  ['default', 'The default for this node'],
  ['some', 'Only jobs whose names begin with…'],
  ['all', 'All jobs'],
] as const;

function choiceOf({ prefixes }: Props['list']): string {
  if (prefixes === null) return 'default';
  return prefixes.includes('') ? 'all' : 'some';
}

function prefixesOf(choice: string, typed: string): string[] | null {
  if (choice === 'default') return null;
  return choice === 'all' ? [''] : [...(typed.match(/[^\s,]+/g) ?? [])];
}

/** Sets what operators may run on a node. */
export function AllowDialog({ node, list, onSaved, onClose }: Props) {
  const id = useId();
  // The page may load a newer list while the dialog is open.
  const [version] = useState(list.version);
  const [choice, setChoice] = useState(choiceOf(list));
  const [typed, setTyped] = useState(list.prefixes?.join(' ') ?? '');
  const prefixes = prefixesOf(choice, typed);
  const send = (isDryRun: boolean) =>
    request('PUT /v1/members/{node}/allow', {
      path: { node },
      query: { version },
      body: { prefixes, dry_run: isDryRun },
    });
  const { plan, error } = usePlan(['allow', node, prefixes], async () => (await send(true)).body);
  return (
    <PlanDialog
      title={`What may operators run on ${node}?`}
      label="Save"
      refusal={error}
      submit={plan && (() => send(false).then(onSaved))}
      onClose={onClose}
    >
      <div className="field">
        <Select aria-label="Accepted jobs" value={choice} options={choices} onChange={setChoice} />
      </div>
      {choice === 'some' && (
        <div className="field">
          <label htmlFor={id}>Beginnings of names, separated by spaces</label>
          <input id={id} className="input code" value={typed} onChange={({ target }) => setTyped(target.value)} />
        </div>
      )}
      {plan !== undefined && (
        <p>
          {node} will accept {plan.accepts} from operators.
        </p>
      )}
      {plan !== undefined && plan.lost_jobs.length > 0 && (
        <Notice title="Jobs that will no longer run there include:">{plan.lost_jobs.join(', ')}</Notice>
      )}
    </PlanDialog>
  );
}
