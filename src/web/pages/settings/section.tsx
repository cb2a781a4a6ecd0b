import { type ReactNode, useState } from 'react';
import { type Role, useRefusal } from '../../api/session.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Confirm } from '../../components/confirm.tsx';
import { Icon } from '../../components/icon.tsx';
import { useAttempt } from '../../components/use-attempt.ts';

interface Props {
  readonly id: string;
  readonly title: string;
  readonly about: string;
  readonly columns: readonly string[];
  readonly rows: readonly Row[];
  /** The reason why the data can't be displayed, or null. */
  readonly error: string | null;
  /** Text that is shown if there are no rows. */
  readonly none: string;
  readonly add?: Addition | readonly Addition[];
}

interface Addition {
  readonly label: string;
  readonly run: () => void;
}

export interface Row {
  /** Identifies the row. Only needed if several rows can have the same name. */
  readonly key?: string;
  readonly name: string;
  readonly cells: readonly ReactNode[];
  readonly actions: ReactNode;
}

/** A table for one type of settings. */
export function Section({ id, title, about, columns, rows, error, none, add = [] }: Props) {
  return (
    <section id={id} aria-labelledby={`${id}-title`}>
      <div className="section-head">
        <h2 id={`${id}-title`}>{title}</h2>
        <span className="quiet">{about}</span>
        <span className="push" />
        {[add].flat().map(({ label, run }) => (
          <ActionButton key={label} needs="admin" className="button" onClick={run}>
            <Icon name="plus" />
            {label}
          </ActionButton>
        ))}
      </div>
      {error !== null && <p className="quiet all-well">{error}</p>}
      {error === null && rows.length === 0 && <p className="quiet all-well">{none}</p>}
      {rows.length > 0 && (
        <table className="cards">
          <thead>
            <tr>
              {['Name', ...columns].map((column) => (
                <th key={column}>{column}</th>
              ))}
              <th>
                <span className="only-reader">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {rows.map(({ key, name, cells, actions }) => (
              <tr key={key ?? name}>
                <td className="name">{name}</td>
                {columns.map((column, at) => (
                  <td key={column} data-label={column}>
                    {cells[at]}
                  </td>
                ))}
                <td className="number">{actions}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

interface RowButtonProps {
  readonly verb: string;
  /** Name of the row. It is part of the label, so that screen readers can distinguish the buttons. */
  readonly name: string;
  readonly needs?: Role;
  readonly run: () => void;
}

export function RowButton({ verb, name, needs = 'admin', run }: RowButtonProps) {
  if (useRefusal(needs) !== null) return null;
  return (
    <ActionButton needs={needs} className="button plain" onClick={run}>
      {verb}
      <span className="only-reader"> {name}</span>
    </ActionButton>
  );
}

interface RemoveProps {
  readonly verb: string;
  readonly name: string;
  /** Explains the consequences of deleting. */
  readonly children: ReactNode;
  readonly needs?: Role;
  readonly act: () => Promise<unknown>;
  readonly onDone: () => void;
}

/** A button to delete something permanently. Asks for confirmation, and displays an error if the server refuses. */
export function Remove({ verb, name, children, needs = 'admin', act, onDone }: RemoveProps) {
  const [isAsking, setAsking] = useState(false);
  const { attempt, error } = useAttempt();
  const run = (): void => attempt(() => act().then(onDone));
  return (
    <>
      {error !== null && (
        <span className="failed" role="alert">
          {error}
        </span>
      )}
      <RowButton verb={verb} name={name} needs={needs} run={() => setAsking(true)} />
      {isAsking && (
        <Confirm title={`${verb} ${name}?`} label={`${verb} ${name}`} onConfirm={run} onClose={() => setAsking(false)}>
          <p>{children}</p>
        </Confirm>
      )}
    </>
  );
}
