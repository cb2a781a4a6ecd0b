import { Notice } from '../../components/notice.tsx';
import { useTitle } from '../../components/use-title.ts';
import { isUnfinished, RerunList, useReruns } from './reruns.tsx';

/** Lists everything that users have started again or planned, with its progress or result. */
export default function RerunsPage() {
  useTitle('Reruns');
  const { answer, error, renew } = useReruns();
  const reruns = answer?.body ?? [];
  return (
    <>
      <div className="head">
        <h1>Reruns</h1>
        <span className="quiet only-wide">Also backfills, planned runs, and runs after a pause</span>
      </div>
      {error !== null && (
        <Notice isBad title="Couldn't load the reruns." action={{ label: 'Try again', run: renew }}>
          {error.message}
        </Notice>
      )}
      <RerunList id="active-reruns" title="In progress" reruns={reruns.filter(isUnfinished)} renew={renew} />
      <RerunList
        id="finished-reruns"
        title="Finished"
        reruns={reruns.filter((one) => !isUnfinished(one))}
        renew={renew}
      />
      {answer !== undefined && reruns.length === 0 && <p className="panel quiet">No reruns or backfills are stored.</p>}
    </>
  );
}
