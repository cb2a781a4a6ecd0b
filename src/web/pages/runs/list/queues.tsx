import { useLiveQuery } from '../../../api/live.ts';
import { Notice } from '../../../components/notice.tsx';
import { remainingWords } from '../../../format/duration.ts';
import { countText } from '../../../format/formats.ts';

/** A few waiting runs are normal, and are only listed one by one. */
const minRuns = 10;
const shownQueues = 5;

/** During a burst, says how many runs wait, for what, and roughly for how long. */
export function Queues({ team }: { readonly team: string }) {
  const { answer } = useLiveQuery('GET /v1/queues', team === '' ? {} : { owner: team }, {
    concerns: ({ topic }) => topic === 'execution' || topic === 'launch',
    restMs: 3_000,
  });
  if (answer === undefined || answer.body.total < minRuns) return null;
  const { total, queues } = answer.body;
  return (
    <Notice title={`${countText(total, 'run')} are waiting.`}>
      <ul aria-label="Queues">
        {queues.slice(0, shownQueues).map(({ waits_for: code, name = '', text, runs, remaining_ms: remainingMs }) => (
          <li key={`${code} ${name}`}>
            {countText(runs, 'run')} for {text}
            {remainingMs !== undefined && `, ${remainingWords(remainingMs)}`}
          </li>
        ))}
      </ul>
    </Notice>
  );
}
