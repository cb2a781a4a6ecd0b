import { useLocation } from 'wouter';
import { useHistoryState } from 'wouter/use-browser-location';
import type { Job } from '../../../../../dist/api-types.d.ts';
import { ignoredLineNote } from '../../../../state/jobs/spelling/script-notes.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { useAllows } from '../../../api/offers.ts';
import { Notice } from '../../../components/notice.tsx';
import { capital } from '../../../format/formats.ts';
import { jobPath } from '../../../format/job-state.ts';
import { Undelivered } from '../../notifications/undelivered.tsx';
import { asSentence, inWordsOfForm } from '../edit/form-words.ts';

/** No event reports that a secret, a mail server, a webhook or a variable was added. */
const pollMs = 10_000;

/** Shows why the job won't work as it is written, for as long as that is true. */
export function Warnings({ job }: { readonly job: Job }) {
  const { name } = job;
  const [, navigate] = useLocation();
  const mayEdit = useAllows(name, 'edit');
  const { answer } = useLiveQuery(
    'GET /v1/jobs/{job}/warnings',
    {},
    { path: { job: name }, concerns: ({ topic }) => topic === 'job' || topic === 'member', pollMs },
  );
  const notRun = useHistoryState<{ readonly notRun?: string } | null>()?.notRun;
  const texts = [
    ignoredLineNote({ ...job }, 'form') ?? [],
    (answer?.body ?? []).map(({ text }) => inWordsOfForm(text)),
  ].flat();
  const edit = { label: 'Edit job', run: () => navigate(`${jobPath(name)}/edit`) };
  return (
    <>
      {notRun !== undefined && (
        <Notice
          isBad
          title="Saved, but not run."
          action={{ label: 'Close', run: () => navigate(jobPath(name), { replace: true }) }}
        >
          {capital(notRun.replace(/^the job was not run: /i, ''))}
        </Notice>
      )}
      <Undelivered job={name} />
      {texts.map((text) => (
        <Notice key={text} {...(mayEdit && !text.includes('Settings') ? { action: edit } : {})}>
          {asSentence(text)}.
        </Notice>
      ))}
    </>
  );
}
