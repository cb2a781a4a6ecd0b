import { useState } from 'react';
import { addressOf } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useRefusal } from '../../api/session.ts';
import { Confirm } from '../../components/confirm.tsx';
import { Problem } from '../../components/dialog-parts.tsx';
import { DocLink } from '../../components/doc-link.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { useTitle } from '../../components/use-title.ts';
import { type AuditEntry, Entries } from '../access/audit.tsx';
import { importJobs } from '../jobs/list/import-jobs.ts';

/** Creates and restores backups, and shows who has done so. */
export default function BackupsPage() {
  useTitle('Backups');
  const refusal = useRefusal('admin');
  return (
    <>
      <div className="head">
        <h1>Backups</h1>
        <span className="quiet only-wide">All jobs with their settings, results and outputs</span>
        <span className="push" />
        {refusal === null && (
          <a className="button main" href={addressOf('GET /v1/backup')} download>
            <Icon name="download" />
            Download backup
          </a>
        )}
      </div>
      {refusal === null ? <Allowed /> : <Notice title="You can't create or restore backups.">{refusal}.</Notice>}
    </>
  );
}

/** A backup is restored in several parts, each of which has an entry in the audit log. */
const isSameRestore = (entry: AuditEntry, earlier: AuditEntry | undefined): boolean =>
  entry.action === 'restored' &&
  earlier?.action === 'restored' &&
  earlier.who === entry.who &&
  Date.parse(entry.at) - Date.parse(earlier.at) < 60_000;

function Allowed() {
  const { answer, renew } = useLiveQuery(
    'GET /v1/audit',
    { _end: 200, search: 'backup_created|restored' },
    { concerns: () => true, restMs: 2_000, pollMs: 5_000 },
  );
  const entries = (answer?.body ?? []).filter((entry, index, all) => !isSameRestore(entry, all[index + 1]));
  const [file, setFile] = useState<File | null>(null);
  const [restored, setRestored] = useState('');
  const { attempt, error, isBusy } = useAttempt();
  const restore = async (chosen: File): Promise<void> => {
    setRestored('');
    await importJobs(chosen);
    setRestored(chosen.name);
    renew();
  };
  return (
    <div className="panel stack">
      <section>
        <div className="section-head">
          <h2>Restore</h2>
        </div>
        <p>
          <label className="link file-link">
            {isBusy ? 'Restoring…' : 'Choose a backup'}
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
      </section>
      <section>
        <div className="section-head">
          <h2>Latest backups</h2>
          <span className="push" />
          <DocLink page="operate/backup-and-restore">Back up from the command line</DocLink>
        </div>
        <Entries entries={entries} hasAddresses />
        {answer !== undefined && entries.length === 0 && <p className="quiet">No backups were created yet.</p>}
      </section>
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
    </div>
  );
}
