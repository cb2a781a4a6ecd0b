import type { Operations } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { usePlan } from '../../../api/plans.ts';
import { Confirm, Consequences } from '../../../components/confirm.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { countText } from '../../../format/formats.ts';
import { hostNames } from '../../crontabs/groups.ts';

interface Props {
  readonly names: readonly string[];
  readonly onConfirm: () => void;
  readonly onClose: () => void;
}

type Plan = Operations['POST /v1/deletion-plans']['answer'];

const NAMED_JOBS = 5;

const withChildren = (plan: Plan) => plan.filter((job) => job.children.length + job.hidden_children > 0);

function describeChildren({ children, hidden_children: hidden }: Plan[number]): string {
  const visible = children.length === 0 ? [] : [hostNames(children)];
  return [...visible, ...(hidden === 0 ? [] : [`${countText(hidden, 'job')} that you may not see`])].join(', and ');
}

export function ConfirmDeletion({ names, onConfirm, onClose }: Props) {
  const isOne = names.length === 1;
  const count = countText(names.length, 'job');
  const plan = usePlan(
    ['deletion', names],
    async (signal) => (await request('POST /v1/deletion-plans', { body: { names: [...names] }, signal })).body,
  );
  return (
    <Confirm
      title={`Delete ${isOne ? names[0] : count}?`}
      label={`Delete ${isOne ? 'job' : count}`}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      <Consequences of={plan} isRefusal={(jobs) => withChildren(jobs).length === names.length}>
        {(jobs) => <Losses plan={jobs} total={names.length} />}
      </Consequences>
    </Confirm>
  );
}

function Losses({ plan, total }: { readonly plan: Plan; readonly total: number }) {
  const kept = withChildren(plan);
  const owing = plan.filter((one) => !kept.includes(one));
  return (
    <>
      {kept.slice(0, NAMED_JOBS).map((one) => (
        <Problem
          key={one.job}
          error={`${one.job} can't be deleted while other jobs run after it: ${describeChildren(one)}.`}
        />
      ))}
      {owing.slice(0, NAMED_JOBS).map(({ job, not_done: runs }) => (
        <p key={job}>
          <b>
            {job} has {countText(runs, 'run')} not done.
          </b>
        </p>
      ))}
      {owing.length > NAMED_JOBS && (
        <p>{countText(owing.length - NAMED_JOBS, 'more job has', 'more jobs have')} runs that are not done.</p>
      )}
      {kept.length < total && (
        <p>
          You can restore the {total === 1 ? 'job' : 'jobs'}
          {owing.length > 0 && ' and the work that is not done'} under Activity, with the stored runs and their output.
          Active runs continue.
        </p>
      )}
    </>
  );
}
