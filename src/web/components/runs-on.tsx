import { useMembers, usePlacement } from '../api/targets.ts';
import { countWords, type Executed, readRunOn, type Tags, tagsFor } from '../format/run-on.ts';
import { Matches } from './matches.tsx';

/** Shows on which nodes a job runs, in the same words as its form. */
export function RunsOn({ job }: { readonly job: Executed & { readonly tags: Tags | null } }) {
  const placement = usePlacement();
  const members = useMembers();
  if (placement === null || members === null) return null;
  const runOn = readRunOn(job.tags, placement);
  return (
    <>
      {countWords(runOn.count)}{' '}
      {Object.entries(runOn.tags).map(([key, value]) => (
        <span key={key} className="tag">
          {key}={value}
        </span>
      ))}
      <br />
      <Matches tags={tagsFor(job, runOn.tags)} members={members} placement={placement} />
    </>
  );
}
