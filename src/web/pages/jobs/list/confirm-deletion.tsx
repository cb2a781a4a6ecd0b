import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { Confirm } from '../../../components/confirm.tsx';
import { countText } from '../../../format/formats.ts';

interface Props {
  readonly names: readonly string[];
  /** A long list has only loaded some of its jobs. */
  readonly loaded: readonly ListedJob[];
  readonly onConfirm: () => void;
  readonly onClose: () => void;
}

const NAMED_JOBS = 5;

const owedRunsOf = ({ not_repeated: listed = 0, waiting_deliveries: waiting = 0 }: ListedJob): number =>
  listed + waiting;

export function ConfirmDeletion({ names, loaded, onConfirm, onClose }: Props) {
  const isOne = names.length === 1;
  const count = countText(names.length, 'job');
  const selected = new Set(names);
  const known = loaded.filter(({ name }) => selected.has(name));
  const owing = known.filter((job) => owedRunsOf(job) > 0);
  return (
    <Confirm
      title={`Delete ${isOne ? names[0] : count}?`}
      label={`Delete ${isOne ? 'job' : count}`}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      {owing.slice(0, NAMED_JOBS).map((job) => (
        <p key={job.name}>
          <b>
            {job.name} has {countText(owedRunsOf(job), 'run')} not done.
          </b>
        </p>
      ))}
      {owing.length > NAMED_JOBS && (
        <p>{countText(owing.length - NAMED_JOBS, 'more job has', 'more jobs have')} runs that are not done.</p>
      )}
      {known.length < names.length && (
        <p>Selected jobs that the list hasn't shown yet may have runs that are not done.</p>
      )}
      <p>
        You can restore the {isOne ? 'job' : 'jobs'}
        {owing.length > 0 && ' and the work that is not done'} under Activity, with the stored runs and their output.
        Active runs continue.
      </p>
    </Confirm>
  );
}
