import { type FormEvent, useEffect, useId, useRef, useState } from 'react';
import type { CrontabPlan, Operations } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { useClusterZone } from '../../../api/cluster-zone.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Problem, Select, Suggestions } from '../../../components/dialog-parts.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { capital } from '../../../format/formats.ts';
import { listZones } from '../../../format/zone.ts';
import { pastedCrontab } from './handover.ts';

export type Upload = Operations['POST /v1/crontab-files']['body'];

interface Props {
  readonly hasPlan: boolean;
  /** Called with null when the input changes, because the plan no longer describes it. */
  readonly onPlan: (planned: { readonly upload: Upload; readonly plan: CrontabPlan } | null) => void;
}

const cronOptions = [
  ['debian', 'Debian, Ubuntu'],
  ['cronie', 'cronie (Red Hat, SUSE, Arch)'],
  ['busybox', 'BusyBox (Alpine)'],
] as const;

const columnOptions = [
  ['', 'Detect'],
  ['command', 'The command, as in crontab -l'],
  ['user', 'A user, as in /etc/crontab'],
] as const;

/** A larger file is refused by the server anyway, so the rest of it needn't be read. */
const maxReadBytes = 256 << 10;

/** The server gets the bytes, because a crontab may be in Latin-1 or UTF-16, which a text field would damage. */
async function base64Of(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.slice(0, maxReadBytes).arrayBuffer());
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

/** Asks for the crontab, and for what `carillon jobs import` would read from its machine. */
export function Source({ hasPlan, onPlan }: Props) {
  const id = useId();
  const [text, setText] = useState(pastedCrontab.text);
  useEffect(() => {
    pastedCrontab.text = '';
  }, []);
  const [file, setFile] = useState<File | null>(null);
  const [typedNode, setNode] = useState<string | null>(null);
  const [user, setUser] = useState('');
  const [timezone, setTimezone] = useState('');
  const [cron, setCron] = useState('debian');
  const [column, setColumn] = useState('');
  const clusterZone = useClusterZone();
  const list = useLiveQuery('GET /v1/nodes', { q: typedNode ?? '' }, { concerns: () => false }).answer?.body;
  const nodes = [...(list?.servers ?? []), ...(list?.agents ?? [])].map(({ member }) => member.Name);
  const node = typedNode ?? (nodes.length === 1 ? (nodes[0] ?? '') : '');
  const { attempt, error, isBusy } = useAttempt();
  const edits = useRef(0);
  const forgetPlan = (): void => {
    edits.current += 1;
    onPlan(null);
  };
  const preview = (event: FormEvent): void => {
    event.preventDefault();
    forgetPlan();
    const before = edits.current;
    attempt(async () => {
      const upload: Upload = {
        ...(file === null ? { text } : { base64: await base64Of(file), name: file.name }),
        ...(timezone !== '' && { timezone }),
        ...(column !== '' && { system: column === 'user' }),
        node: node.trim(),
        user: user.trim(),
        cron: cronOptions.find(([kind]) => kind === cron)?.[0] ?? 'debian',
      };
      const { body: plan } = await request('POST /v1/crontab-files', { body: upload });
      if (edits.current === before) onPlan({ upload, plan });
    });
  };
  const removeFile = (): void => {
    setFile(null);
    forgetPlan();
  };
  return (
    <form className="card import" aria-label="Source" onSubmit={preview} onChange={forgetPlan}>
      {file === null ? (
        <div className="field">
          <label htmlFor={`${id}-text`}>Crontab</label>
          <textarea
            id={`${id}-text`}
            className="input code"
            rows={8}
            wrap="off"
            spellCheck={false}
            placeholder="30 2 * * 1-5  /srv/backup.sh"
            value={text}
            onChange={({ target }) => setText(target.value)}
            required
          />
          <p className="quiet">
            Paste the output of <code>crontab -l</code>, or{' '}
            <label className="link file-link">
              choose a file
              <input
                className="only-reader"
                type="file"
                onChange={({ target }) => setFile(target.files?.[0] ?? null)}
              />
            </label>
            .
          </p>
        </div>
      ) : (
        <p className="import-row">
          <b>{file.name}</b>
          <button className="button" type="button" onClick={removeFile}>
            Remove file
          </button>
        </p>
      )}
      <div className="import-fields">
        <div className="field">
          <label htmlFor={`${id}-node`}>Node</label>
          <input
            id={`${id}-node`}
            className="input"
            list={`${id}-nodes`}
            autoComplete="off"
            value={node}
            onChange={({ target }) => setNode(target.value)}
            required
          />
          <Suggestions id={`${id}-nodes`} values={nodes} />
        </div>
        <div className="field">
          <label htmlFor={`${id}-user`}>User</label>
          <input
            id={`${id}-user`}
            className="input"
            autoComplete="off"
            placeholder="whose crontab it is"
            value={user}
            onChange={({ target }) => setUser(target.value)}
          />
        </div>
        <div className="field">
          <label htmlFor={`${id}-zone`}>Time zone of the host</label>
          <Select
            id={`${id}-zone`}
            value={timezone}
            onChange={setTimezone}
            options={listZones().map((zone) => [zone, zone])}
          >
            <option value="">{clusterZone} (cluster default)</option>
          </Select>
        </div>
        <div className="field">
          <label htmlFor={`${id}-cron`}>Written for</label>
          <Select id={`${id}-cron`} value={cron} onChange={setCron} options={cronOptions} />
        </div>
        <div className="field">
          <label htmlFor={`${id}-column`}>Sixth column</label>
          <Select id={`${id}-column`} value={column} onChange={setColumn} options={columnOptions} />
        </div>
      </div>
      <Problem error={error && capital(error)} />
      <p className="import-row">
        <button className={hasPlan ? 'button' : 'button main'} type="submit" disabled={isBusy}>
          Preview
        </button>
        <span className="quiet">The preview saves nothing.</span>
      </p>
    </form>
  );
}
