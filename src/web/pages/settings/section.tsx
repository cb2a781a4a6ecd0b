import type { ReactNode } from 'react';
import type { Route } from '../../api/offers.ts';
import { useWho } from '../../api/session.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Icon } from '../../components/icon.tsx';
import { type Subject, SubjectIcon } from './icons.tsx';
import { type RowAction, RowActions } from './row-actions.tsx';

interface Heading {
  readonly id: Subject;
  readonly title: string;
  readonly about: string;
}

/** One section of Settings: its heading, and its cards. */
export function Part({ id, title, about, action, children }: Heading & Record<'action' | 'children', ReactNode>) {
  return (
    <section className="stack" aria-labelledby={`${id}-title`}>
      <header>
        <div>
          <h2 id={`${id}-title`}>{title}</h2>
          <p className="quiet">{about}</p>
        </div>
        {action}
      </header>
      {children}
    </section>
  );
}

interface SettingProps {
  readonly name: string;
  readonly about: ReactNode;
  /** The value, or the control that changes it. */
  readonly children: ReactNode;
}

/** A row of a card, with one setting. */
export const Setting = ({ name, about, children }: SettingProps) => (
  <div className="setting">
    <div>
      <span className="name">{name}</span>
      <p>{about}</p>
    </div>
    {children}
  </div>
);

interface Addition {
  readonly label: string;
  readonly route: Route;
  readonly run: () => void;
}

export const AddButton = ({ label, route, run, isMain = true }: Addition & { readonly isMain?: boolean }) => (
  <ActionButton route={route} className={isMain ? 'button main' : 'button'} onClick={run}>
    <Icon name="plus" />
    {label}
  </ActionButton>
);

export interface Row {
  /** Identifies the row. Only needed if several rows can have the same name. */
  readonly key?: string;
  readonly name: string;
  /** Follows the name. */
  readonly detail?: ReactNode;
  readonly cells: readonly ReactNode[];
  readonly actions: readonly (RowAction | false)[];
}

interface ListProps {
  readonly id: Subject;
  readonly columns: readonly string[];
  readonly rows: readonly Row[];
  readonly isLoading: boolean;
  /** The reason why the data can't be displayed, or null. */
  readonly error: string | null;
  /** Shown if there are no rows. */
  readonly none: readonly [title: string, purpose: string];
}

/** The table for one type of settings. */
export function List({ id, columns, rows, isLoading, error, none: [title, purpose] }: ListProps) {
  if (error !== null)
    return (
      <p className="nothing quiet" role="alert">
        {error}
      </p>
    );
  if (isLoading) return <div className="nothing" />;
  if (rows.length === 0) {
    return (
      <div className="nothing">
        <SubjectIcon subject={id} />
        <b>{title}</b>
        <p>{purpose}</p>
      </div>
    );
  }
  return (
    <table className="lined sheet tall">
      <thead>
        <tr>
          {['Name', ...columns].map((column) => (
            <th key={column}>{column}</th>
          ))}
          <th className="commands-column">
            <span className="only-reader">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {rows.map(({ key, name, detail, cells, actions }) => (
          <tr key={key ?? name}>
            <td className="lead name">
              {name} {detail}
            </td>
            {columns.map((column, at) => (
              <td key={column} data-label={column}>
                {cells[at]}
              </td>
            ))}
            <td className="act">
              <RowActions name={name} actions={actions} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** A section that consists of one table. */
export const Section = ({ title, about, add, ...list }: Heading & ListProps & { readonly add: Addition }) => (
  <Part id={list.id} title={title} about={about} action={<AddButton {...add} />}>
    <div className="card flush">
      <List {...list} />
    </div>
  </Part>
);

/** A user who is limited to some jobs only sees the secrets and variables with the same prefix. Others may exist. */
export function useEmptyTitle(things: string): string {
  const prefix = useWho()?.jobs;
  if (prefix === undefined) return '';
  return prefix ? `No ${things} whose names begin with ${prefix}` : `No ${things} yet`;
}
