import { useCatchupWindow } from '../../api/catchup-window.ts';
import { useLiveQuery } from '../../api/live.ts';
import { Problem } from '../../components/dialog-parts.tsx';
import { type Fact, Facts } from '../../components/facts.tsx';

/** Shows the time zone of the cluster, and what applies to jobs that don't say otherwise. */
export function ClusterDefaults() {
  const { answer, error } = useLiveQuery('GET /v1/settings', {}, { concerns: () => false });
  const settings = answer?.body;
  const catchupWindow = useCatchupWindow();
  const facts: readonly Fact[] =
    settings === undefined
      ? []
      : [
          ['Time zone', settings.timezone],
          ['Jobs without tags', settings.untagged_jobs === 'one' ? 'Run on one node' : 'Run on every node'],
          [
            'When clocks change',
            settings.clock_change === 'once' ? 'A daily job runs once' : 'A daily job may be skipped, or run twice',
          ],
          ['Late runs', `Start within ${catchupWindow}`],
        ];
  return (
    <section id="cluster" aria-labelledby="cluster-title">
      <div className="section-head">
        <h2 id="cluster-title">Cluster</h2>
        <span className="quiet">The defaults for jobs that don't set their own</span>
      </div>
      <Facts facts={facts} />
      <Problem error={error?.message ?? null} />
    </section>
  );
}
