import { useState } from 'react';
import { Link } from 'wouter';
import { addressOf } from '../../api/client.ts';
import { useMay } from '../../api/offers.ts';
import { useKeptLogin } from '../../api/session.ts';
import { DocLink } from '../../components/doc-link.tsx';
import { Icon } from '../../components/icon.tsx';
import { FormDialog, type Values } from '../settings/form-dialog.tsx';
import { Part, Setting } from '../settings/section.tsx';
import { chosenBackup, restoreFile } from './restore.ts';
import { TakeOverNotice, takeOver } from './take-over.tsx';

const restoreWords = (
  <>
    A backup of Carillon, or a list of jobs from Dkron. For large ones, use <code>carillon restore</code>.
  </>
);

const keyWords = 'Secrets, channels and outbound agents can only be restored with it. Store it apart from the backups.';

/** Creates and restores backups. */
export function Backups() {
  const mayRestore = useMay('POST /v1/restore');
  const [file, setFile] = useState(chosenBackup.file);
  const close = (): void => {
    chosenBackup.file = null;
    setFile(null);
  };
  return (
    <Part id="backups" title="Backups" about="A backup and its key are enough to start again." action={null}>
      <TakeOverNotice />
      {mayRestore === false && <p className="card nothing quiet">Only admins can create and restore backups</p>}
      {mayRestore && (
        <div className="card flush">
          <Setting name="Back up" about="All jobs with their results and output, the settings and the audit log.">
            <a className="button" href={addressOf('GET /v1/backup')} download>
              <Icon name="download" />
              Download backup
            </a>
          </Setting>
          <Setting name="Key of the secrets" about={keyWords}>
            <a className="button" href={addressOf('GET /v1/secrets-key')} download>
              <Icon name="download" />
              Download key
            </a>
          </Setting>
          <Setting name="Restore" about={restoreWords}>
            <label className="button file-link">
              Restore a backup…
              <input
                className="only-reader"
                type="file"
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
      {file !== null && <RestoreDialog file={file} onClose={close} />}
    </Part>
  );
}

function RestoreDialog({ file, onClose }: { readonly file: File; readonly onClose: () => void }) {
  const [keyFile, setKeyFile] = useState<File>();
  const withKeptLogin = useKeptLogin();
  const restore = async ({ takesOver }: Values): Promise<string> => {
    const former = await withKeptLogin(() => restoreFile(file, keyFile));
    const restored = `${file.name} was restored.`;
    if (former === undefined) return restored;
    if (takesOver === undefined) return `${restored} Its hosts run no jobs until you take them over on the page Nodes.`;
    const outcome = await takeOver(former).then(
      () => 'Its hosts were taken over.',
      (error: Error) => error.message,
    );
    return `${restored} ${outcome}`;
  };
  const keyInput = <input id="setting-key" type="file" onChange={({ target }) => setKeyFile(target.files?.[0])} />;
  return (
    <FormDialog
      title={`Restore ${file.name}?`}
      about="Jobs in the backup replace existing jobs with the same name. Other jobs and the history are kept. Enabled jobs start running immediately."
      label="Restore backup"
      fields={[
        {
          name: 'key',
          label: 'Key of the secrets',
          control: keyInput,
          hint: 'The file secrets.key. Not needed if these servers already have it',
        },
        {
          name: 'takesOver',
          label: "Take over the hosts, because the backup's cluster no longer exists",
          isChecked: false,
        },
      ]}
      submit={restore}
      onClose={onClose}
    />
  );
}
