import { useState } from 'react';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { allows } from '../../api/offers.ts';
import type { Who } from '../../api/session.ts';
import { useKeptLogin, useWho } from '../../api/session.ts';
import { Icon } from '../../components/icon.tsx';
import { FromNow } from '../../components/times.tsx';
import { fieldTime } from '../../format/time-of-day.ts';
import { FormDialog, type Values } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';
import { Section } from '../settings/section.tsx';

export type Role = NonNullable<Who['role']>;

export const roles: Readonly<Record<Role, string>> = {
  viewer: 'View',
  runner: 'Run and stop',
  operator: 'Edit and run',
  admin: 'Everything',
};

/** Manages API tokens and their roles. The secret of a new token is only displayed once. */
export function Tokens() {
  const who = useWho();
  const withKeptLogin = useKeptLogin();
  const { answer, error, renew } = useLiveQuery('GET /v1/tokens', { actions: true }, { concerns: () => false });
  const [isAdding, setAdding] = useState(false);
  const create = async ({ name = '', role, jobs = '', expires = '' }: Values): Promise<{ readonly secret: string }> => {
    const body = {
      name,
      role: (role ?? 'viewer') as Role,
      jobs,
      expires_at: expires === '' ? null : new Date(`${expires}T23:59:59`).toISOString(),
    };
    const { body: made } = await withKeptLogin(() => request('POST /v1/tokens', { body }));
    renew();
    return { secret: made.token };
  };
  const rows = (answer?.body ?? []).map(
    ({ name, role, jobs, expires_at: ends, actions }): Row => ({
      name,
      cells: [
        roles[role],
        jobs === '' ? 'All' : `Names that begin with ${jobs}`,
        ends === null ? 'Never' : <Expiry key="ends" at={ends} />,
      ],
      actions: [
        allows({ actions }, 'revoke') && {
          verb: 'Revoke',
          route: undefined,
          question: 'All servers will reject this token.',
          run: () => request('DELETE /v1/tokens/{token}', { path: { token: name } }).then(renew),
        },
      ],
    }),
  );
  return (
    <>
      <Section
        id="tokens"
        title="Tokens"
        about="Access for people and programs."
        columns={['Permissions', 'Jobs', 'Expires']}
        rows={rows}
        error={error?.message ?? null}
        isLoading={answer === undefined}
        none={['No tokens yet', 'Give each person or program its own token, with only the permissions it needs.']}
        add={{ label: 'New token', route: 'POST /v1/tokens', run: () => setAdding(true) }}
      />
      {isAdding && (
        <FormDialog
          title="New token"
          {...(answer?.body.length === 0 && { about: firstTokenWords })}
          label="Create token"
          fields={[
            { name: 'name', label: 'Name', hint: 'Name of the person or program' },
            { name: 'role', label: 'Permissions', options: roles, value: 'viewer' },
            {
              name: 'jobs',
              label: 'Limit to jobs whose names begin with',
              isOptional: true,
              value: who?.jobs ?? '',
              hint: 'Leave empty for all jobs',
            },
            {
              name: 'expires',
              label: 'Expires after',
              type: 'date',
              isOptional: true,
              value: fieldTime(Date.now() + usualLifeMs).slice(0, 10),
              hint: 'Leave empty for a token that never expires',
            },
          ]}
          submit={create}
          onClose={() => setAdding(false)}
        />
      )}
    </>
  );
}

const firstTokenWords =
  'From the first token on, each browser and program needs a token or a login. You stay logged in.';

const soonMs = 14 * 86_400_000;
const usualLifeMs = 365 * 86_400_000;

/** Warns if the token expires soon, because programs that use it then stop working. */
function Expiry({ at }: { readonly at: string }) {
  if (Date.parse(at) - Date.now() > soonMs) return <FromNow at={at} isDue />;
  return (
    <span className="state late">
      <Icon name="warning" />
      <FromNow at={at} isDue />
    </span>
  );
}
