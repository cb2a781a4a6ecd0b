import { chainNotes } from '../../../src/state/jobs/definition/join-notes.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import { untaggedRule } from '../server/services.ts';
import type { Checking } from './job-warnings.ts';

/** Returns what `apply` says about a job and its parents, such as the next pair of a join. Only reads jobs with `prefix`. */
export function chainNoteTexts(services: Checking, job: SubmittedJob, prefix: string): readonly string[] {
  const notes = chainNotes(job, true, {
    job: (name) => {
      const stored = name.startsWith(prefix) ? services.state.job(name) : undefined;
      return stored && { ...stored, id: name };
    },
    rules: services.rules,
    nowMs: services.nowMs(),
    untagged: untaggedRule(services),
    isFleet: services.cluster.regionMembers().length > 1,
  });
  return notes.map(({ text }) => text);
}
