import { useState } from 'react';
import { Link } from 'wouter';
import { addressOf } from '../../api/client.ts';
import { useRefusal } from '../../api/session.ts';
import { Confirm } from '../../components/confirm.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { DocLink } from '../../components/doc-link.tsx';
import { Icon } from '../../components/icon.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { importJobs } from '../jobs/list/import-jobs.ts';

/** Creates and restores backups. */
export function Backups() {
  const refusal = useRefusal('admin');
  const [file, setFile] = useState<File | null>(null);
  const [restored, setRestored] = useState('');
  const { attempt, error, isBusy } = useAttempt();
  const restore = async (chosen: File): Promise<void> => {
    setRestored('');
    await importJobs(chosen);
    setRestored(chosen.name);
  };
  return (
    <section id="backups" aria-labelledby="backups-title">
      <div className="section-head">
        <h2 id="backups-title">Backups</h2>
        <span className="quiet">All jobs with their settings, results and outputs</span>
        <span className="push" />
        {refusal === null && (
          <a className="button" href={addressOf('GET /v1/backup')} download>
            <Icon name="download" />
            Download backup
          </a>
        )}
      </div>
      {refusal !== null ? (
        <p className="quiet all-well">Only admins can create and restore backups</p>
      ) : (
        <>
          <p>
            <label className="link file-link">
              {isBusy ? 'Restoring…' : 'Restore a backup'}
              <input
                className="only-reader"
                type="file"
                disabled={isBusy}
                onChange={({ target }) => {
                  setFile(target.files?.[0] ?? null);
                  target.value = '';
                }}
              />
            </label>{' '}
            of Carillon, or a list of jobs from Dkron. For large backups, use <code>carillon restore</code>.
          </p>
          <Problem error={error} />
          {restored !== '' && <p role="status">{restored} was restored.</p>}
          <p>
            <Link className="link" href="/activity?q=backup+created|restored">
              Latest backups
            </Link>
            {' · '}
            <DocLink page="operate/backup-and-restore">Back up from the command line</DocLink>
          </p>
        </>
      )}
      {file !== null && (
        <Confirm
          title={`Restore ${file.name}?`}
          label="Restore backup"
          onConfirm={() => attempt(() => restore(file))}
          onClose={() => setFile(null)}
        >
          <p>
            Jobs in the backup replace existing jobs with the same name. Other jobs and the history are kept. Enabled
            jobs start running immediately.
          </p>
        </Confirm>
      )}
    </section>
  );
}
