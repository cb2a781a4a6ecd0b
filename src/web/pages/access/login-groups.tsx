import { useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { FormDialog, type Values } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';
import { Section } from '../settings/section.tsx';
import type { Role } from './tokens.tsx';
import { roles } from './tokens.tsx';

type LoginGroup = Operations['GET /v1/login/groups']['answer'][number];

const EVERYONE = '*';

/** Manages the permissions of people who log in with single sign-on. They depend on their groups. */
export function LoginGroups() {
  const { answer, error, renew } = useLiveQuery('GET /v1/login/groups', { versions: true }, { concerns: () => false });
  const groups: readonly LoginGroup[] = answer?.body ?? [];
  /** The row that is edited in the dialog. */
  const [chosen, setChosen] = useState<LoginGroup | 'new' | null>(null);
  const row = chosen === 'new' ? null : chosen;
  /** Replaces, adds or removes a row. */
  const change = async (before: LoginGroup | null, after: LoginGroup | null): Promise<null> => {
    const version = (before ?? groups[0])?.version ?? 'none';
    const added = after === null ? [] : [after];
    const changed =
      before === null ? [...groups, ...added] : groups.flatMap((each) => (each === before ? added : each));
    const body = changed.map(({ version: _, ...row }) => row);
    await request('PUT /v1/login/groups', { query: { version }, body });
    renew();
    return null;
  };
  const rows = groups.map((each, at): Row => {
    const { group, role, jobs = '' } = each;
    const name = group === EVERYONE ? 'Everyone' : group;
    return {
      key: String(at),
      name,
      cells: [roles[role], jobs === '' ? 'All' : `Names that begin with ${jobs}`],
      actions: [
        { verb: 'Edit', route: 'PUT /v1/login/groups', run: () => setChosen(each) },
        {
          verb: 'Remove',
          route: 'PUT /v1/login/groups',
          question: 'People in this group immediately lose these permissions.',
          run: () => change(each, null),
        },
      ],
    };
  });
  const submit = ({ group = '', role, jobs = '' }: Values): Promise<null> =>
    change(row, { group, role: (role ?? 'viewer') as Role, jobs });
  return (
    <>
      <Section
        id="login-groups"
        title="Login groups"
        about="Permissions of people who log in with single sign-on."
        columns={['Permissions', 'Jobs']}
        rows={rows}
        error={error?.message ?? null}
        isLoading={answer === undefined}
        none={['No login groups yet', 'Until you add a group, people can only log in with a token.']}
        add={{ route: 'PUT /v1/login/groups', label: 'New login group', run: () => setChosen('new') }}
      />
      {chosen !== null && (
        <FormDialog
          title={row === null ? 'New login group' : `Login group ${row.group}`}
          label="Save"
          fields={[
            {
              name: 'group',
              label: 'Group',
              value: row?.group ?? '',
              hint: 'Name of the group at your identity provider. * for everyone',
            },
            { name: 'role', label: 'Permissions', options: roles, value: row?.role ?? 'viewer' },
            {
              name: 'jobs',
              label: 'Limit to jobs whose names begin with',
              isOptional: true,
              value: row?.jobs ?? '',
              hint: 'Leave empty for all jobs',
            },
          ]}
          submit={submit}
          onClose={() => setChosen(null)}
        />
      )}
    </>
  );
}
