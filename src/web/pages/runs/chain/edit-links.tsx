import { Popover, PopoverDisclosure, PopoverProvider } from '@ariakit/react';
import { useState } from 'react';
import type { Job } from '../../../../../dist/api-types.d.ts';
import { messageOf, request } from '../../../api/client.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { withParent } from '../../../format/after.ts';
import { JobNames } from '../../jobs/edit/job-names.tsx';
import { plainSentence } from '../../jobs/edit/server-errors.ts';

/** Removes one of the parents of a job. Without parents, the job runs on its own schedule, or manually. */
export const removeParent = (name: string, parent: string): Promise<void> =>
  changeParents(name, ({ after, ...job }) => {
    const jobs = (after?.jobs ?? []).filter((other) => other !== parent);
    const [first] = jobs;
    if (first !== undefined) return { ...job, parent_job: first, after: { ...after, jobs } };
    return { ...job, parent_job: '', schedule: job.schedule === '' ? '@manually' : job.schedule };
  });

/** Changes the parents of a job. The server checks the change first, so if it is rejected, nothing has been changed. */
async function changeParents(name: string, change: (job: Job) => Job): Promise<void> {
  const {
    waits_for: _,
    paused_after_failures: _paused,
    skips_next: _skips,
    ...job
  } = (await request('GET /v1/jobs/{job}', { path: { job: name } })).body;
  const body = change(job);
  await request('POST /v1/jobs', { query: { check: true }, body });
  await request('POST /v1/jobs', { body });
}

/** Lets another job run after this one. That job keeps its other parents. */
export function AddChild({ name, onAdded }: { readonly name: string; readonly onAdded: () => void }) {
  const [isOpen, setOpen] = useState(false);
  const [child, setChild] = useState('');
  const [error, setError] = useState<string | null>(null);
  const submit = async (): Promise<void> => {
    if (child === '') return;
    const problem = await changeParents(child, (job) => withParent(job, name)).then(
      () => null,
      (refusal: unknown) => plainSentence(messageOf(refusal)),
    );
    setError(problem);
    if (problem !== null) return;
    setChild('');
    setOpen(false);
    onAdded();
  };
  return (
    <PopoverProvider open={isOpen} setOpen={setOpen} placement="bottom-end">
      <PopoverDisclosure className="button" render={<ActionButton />}>
        <Icon name="plus" />
        Add job
      </PopoverDisclosure>
      <Popover className="popover" gutter={4} portal unmountOnHide aria-label={`Add a job after ${name}`}>
        <form action={submit}>
          <JobNames
            field={{ path: 'child', label: 'Job to run after this one' }}
            form={{
              draft: { child },
              set: (_, value) => setChild(String(value ?? '')),
              leave: () => undefined,
              errorAt: () => error,
            }}
          />
          <div className="dialog-buttons">
            <FormLink className="button low plain" href={`/new?parent=${encodeURIComponent(name)}`}>
              New job
            </FormLink>
            <ActionButton job={child} className="button low" type="submit">
              Add
            </ActionButton>
          </div>
        </form>
      </Popover>
    </PopoverProvider>
  );
}
