import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useLocation } from 'wouter';
import { addressOf, request } from '../../../api/client.ts';
import { useMay } from '../../../api/offers.ts';
import { useWho } from '../../../api/session.ts';
import { DocLink } from '../../../components/doc-link.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { chosenBackup, isBackupFile, restoreFile } from '../../backups/restore.ts';

const hello = { name: 'hello', schedule: '@every 10s', command: 'echo Hello from Carillon' };

const command = `curl ${addressOf('POST /v1/jobs').replace(/^http:\/\//, '')} -d '${JSON.stringify(hello, null, 2)}'`;

/** Shown if there are no jobs yet. Explains how to start. */
export function Empty() {
  const client = useQueryClient();
  const mayCreate = useMay('POST /v1/jobs');
  const mayImport = useMay('POST /v1/restore');
  const { attempt, error } = useAttempt();
  const create = (work: () => Promise<unknown>): void => attempt(() => work().then(() => client.invalidateQueries()));
  const name = `${useWho()?.jobs ?? ''}${hello.name}`;
  if (mayCreate === undefined) return null;
  if (!mayCreate) {
    return (
      <div className="card flush">
        <Welcome>Jobs appear here when someone has created them.</Welcome>
      </div>
    );
  }
  return (
    <>
      {error !== null && (
        <Notice isBad title="Couldn't create the jobs.">
          {error} <DocLink page="README#migrate">How to import jobs</DocLink>
        </Notice>
      )}
      <div className="card flush">
        <Welcome>A job runs a script or calls a URL on a schedule, and tells you when it fails.</Welcome>
        <div className="ways">
          <section>
            <h3>Start with an example</h3>
            <p className="quiet">
              Creates <b>{name}</b>, which prints a line every 10 seconds. You can change or delete it at any time.
            </p>
            <button
              className="button"
              type="button"
              onClick={() =>
                create(() => request('POST /v1/jobs', { query: { version: 'none' }, body: { ...hello, name } }))
              }
            >
              <Icon name="run" />
              Create {name}
            </button>
          </section>
          <section>
            <h3>Move from cron or Dkron</h3>
            <div>
              <p className="quiet">
                <FormLink className="link" href="/import">
                  Import a crontab
                </FormLink>
                , or read how to <DocLink page="migrate/from-cron">move from cron</DocLink>.
              </p>
              {mayImport && <ImportLink create={create} />}
            </div>
          </section>
          <section>
            <h3>Use the API</h3>
            <pre>{command}</pre>
            <CopyButton text={command} />
          </section>
        </div>
      </div>
    </>
  );
}

const Welcome = ({ children }: { readonly children: string }) => (
  <div className="nothing">
    <Icon name="jobs" />
    <h2>No jobs yet</h2>
    <p>{children}</p>
    <FormLink className="button main" href="/new">
      <Icon name="plus" />
      New job
    </FormLink>
  </div>
);

/** Lets the user restore a backup. `create` runs the import, and displays the error if it fails. */
function ImportLink({ create }: { readonly create: (work: () => Promise<unknown>) => void }) {
  const [, navigate] = useLocation();
  const restore = async (file: File): Promise<void> => {
    if (await isBackupFile(file)) {
      chosenBackup.file = file;
      navigate('/settings#backups');
    } else await restoreFile(file);
  };
  return (
    <p className="quiet after-ways">
      <label className="link file-link">
        Restore a backup
        <input
          className="only-reader"
          type="file"
          onChange={({ target }) => {
            const [file] = target.files ?? [];
            target.value = '';
            if (file !== undefined) create(() => restore(file));
          }}
        />
      </label>{' '}
      of Dkron or Carillon.
    </p>
  );
}

/** The button is hidden if the browser doesn't allow access to the clipboard, which requires https or localhost. */
function CopyButton({ text }: { readonly text: string }) {
  const [isCopied, setCopied] = useState(false);
  if (navigator.clipboard === undefined) return null;
  return (
    <button
      className="button"
      type="button"
      onClick={() =>
        navigator.clipboard.writeText(text).then(
          () => setCopied(true),
          () => setCopied(false),
        )
      }
    >
      <Icon name="copy" />
      {isCopied ? 'Copied' : 'Copy'}
    </button>
  );
}
