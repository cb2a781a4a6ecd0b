import { request } from '../../../api/client.ts';
import { useAttempt } from '../../../components/use-attempt.ts';

interface Props {
  readonly job: string;
  readonly execution: string;
}

/** Opens the whole output in S3-compatible storage. The link is only valid for some minutes, so it is requested on demand. */
export function StoredOutput({ job, execution }: Props) {
  const { attempt, error, isBusy } = useAttempt();
  const open = async (): Promise<void> => {
    const { body } = await request('GET /v1/jobs/{job}/executions/{execution}/stored-output', {
      path: { job, execution },
    });
    window.open(body.url, '_blank', 'noopener');
  };
  return (
    <section className="card">
      <div className="section-head">
        <h2>Whole output</h2>
        <span className="push" />
        <button className="button plain" type="button" disabled={isBusy} onClick={() => attempt(open)}>
          Open in storage
        </button>
      </div>
      {error !== null && (
        <p className="quiet" role="alert">
          {error}
        </p>
      )}
    </section>
  );
}
