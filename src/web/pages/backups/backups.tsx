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
import { Part, Setting } from '../settings/section.tsx';

const restoreWords = (
  <>
    A backup of Carillon, or a list of jobs from Dkron. For large ones, use <code>carillon restore</code>.
  </>
);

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
    <Part id="backups" title="Backups" about="All jobs with their settings, results and output." action={null}>
      {refusal !== null ? (
        <p className="card nothing quiet">Only admins can create and restore backups</p>
      ) : (
        <div className="card flush">
          <Setting name="Back up" about="Save the present state as one file.">
            <a className="button" href={addressOf('GET /v1/backup')} download>
              <Icon name="download" />
              Download backup
            </a>
          </Setting>
          <Setting name="Restore" about={restoreWords}>
            <label className="button file-link">
              {isBusy ? 'Restoring…' : 'Restore a backup…'}
              <input
                className="only-reader"
                type="file"
                disabled={isBusy}
                onChange={({ target }) => {
                  setFile(target.files?.[0] ?? null);
                  target.value = '';
                }}
              />
            </label>
          </Setting>
          <div className="card-foot">
            <Link className="link" href="/activity?q=backup+created|restored">
              Latest backups
            </Link>
            <span className="push" />
            <DocLink page="operate/backup-and-restore">Back up from the command line</DocLink>
          </div>
        </div>
      )}
      <Problem error={error} />
      {restored !== '' && <p role="status">{restored} was restored.</p>}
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
    </Part>
  );
}
