import { Link } from 'wouter';
import { Notice } from '../../components/notice.tsx';
import { useProblemCounts } from '../problems/count.tsx';
import { problemPath } from '../problems/words.ts';
import { useJobRecipients } from './channels.ts';

/** Reports the channels that don't deliver. Their alerts can't, so the page has to. */
export function BrokenChannels() {
  const problems = useProblemCounts().answer?.body.nodes ?? [];
  const [first, ...others] = problems.filter(({ kind, acknowledged }) => kind === 'channel' && acknowledged === null);
  if (first === undefined) return null;
  return (
    <Notice isBad>
      {first.title}.{' '}
      <Link className="link" href={others.length === 0 ? problemPath(first.id) : '/problems'}>
        {others.length === 0 ? 'View problem' : `View all ${others.length + 1} channels`}
      </Link>
    </Notice>
  );
}

/** Reports the recipients of a job whose messages don't arrive. */
export function Undelivered({ job }: { readonly job: string }) {
  const { answer, isPrevious } = useJobRecipients(job);
  const recipients = isPrevious ? [] : (answer?.body.recipients ?? []);
  const sentences = recipients.flatMap(({ to, undelivered }) =>
    undelivered === undefined ? [] : `Alerts to ${to} are not delivered: ${undelivered}.`,
  );
  return [...new Set(sentences)].map((sentence) => (
    <Notice key={sentence} isBad>
      {sentence}
    </Notice>
  ));
}
