import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { grantPattern, type SectionKey, sections } from '../../../state/jobs/definition/file-format.ts';
import { type ApiAnswer, type ApiClient, listOf, objectIn, objectsIn } from '../../client/api-client.ts';
import { type Setting, settingOf } from './file-settings.ts';
import type { SettingStep } from './plan.ts';

/** Requests the stored entries of these sections. */
export async function storedSettings(client: ApiClient, wanted: Iterable<SectionKey>): Promise<readonly Setting[]> {
  const stored: Setting[] = [];
  for (const section of wanted) stored.push(...(await storedEntries(client, section)));
  return stored;
}

export interface CallerPermissions {
  /** Empty if the server doesn't report it. */
  readonly role: string;
  /** The prefix of the jobs to which the caller is limited. Empty if there is none. */
  readonly jobs: string;
  /** Whether the caller is a person with further roles, of which the server chooses one for each request. */
  readonly hasOthers: boolean;
}

export async function permissionsOfCaller(client: ApiClient): Promise<CallerPermissions> {
  const answer = await client.send({ method: 'GET', path: 'v1/whoami', about: 'your permissions' });
  const caller: JsonObject = answer.status === 200 ? objectIn(answer) : {};
  const hasOthers = Array.isArray(caller.grants) && caller.grants.length > 1;
  return { role: textOf(caller, 'role'), jobs: textOf(caller, 'jobs'), hasOthers };
}

async function storedEntries(client: ApiClient, section: SectionKey): Promise<readonly Setting[]> {
  if (section === 'cluster') {
    const settings: JsonObject = objectIn(await client.ask({ method: 'GET', path: 'v1/settings', about: 'settings' }));
    return Object.keys(sections.cluster.entries ?? {})
      .filter((name) => settings[name] !== undefined)
      .map((name) => settingOf(section, name, { value: settings[name] }));
  }
  if (section === 'login_groups') {
    const roles = new Map<string, string[]>();
    for (const row of await loginGroupRows(client)) {
      const [group, role, jobs] = [textOf(row, 'group'), textOf(row, 'role'), textOf(row, 'jobs')];
      roles.set(group, [...(roles.get(group) ?? []), jobs === '' ? role : `${role}:${jobs}`]);
    }
    return [...roles].map(([group, own]) => settingOf(section, group, { roles: own }));
  }
  const path: string = `v1/${section}`;
  const entries: readonly JsonObject[] = objectsIn(await client.ask({ method: 'GET', path, about: section }));
  // Pools without a size are only listed because a job names them.
  return entries.filter(({ size }) => size !== null).map((entry) => settingOf(section, textOf(entry, 'name'), entry));
}

const loginGroupRows = async (client: ApiClient, query = ''): Promise<readonly JsonObject[]> =>
  objectsIn(await client.ask({ method: 'GET', path: `v1/login/groups${query}`, about: 'login groups' }));

/** Sends the request that creates, changes or deletes an entry. */
export async function storeSetting(
  client: ApiClient,
  { name: about, setting, isDeletion }: Omit<SettingStep, 'changes'>,
) {
  const { section, name, values } = setting;
  const put = (path: string, body: unknown): Promise<ApiAnswer> =>
    client.send({ method: 'PUT', path, body: JSON.stringify(body), about });
  if (section === 'cluster') return await put('v1/settings', { [name]: values.value });
  if (section === 'login_groups') {
    // All rows are written back, so an outdated list would restore a role that was taken away.
    const rows = await loginGroupRows(client, '?consistent');
    const own = (isDeletion ? [] : listOf(values, 'roles')).map((grant) => {
      const [, role, jobs = ''] = new RegExp(grantPattern).exec(grant) ?? [];
      return { group: name, role, jobs };
    });
    // The group keeps its place, because a person's first row determines which jobs they see after the login.
    const at = rows.findIndex(({ group }) => group === name);
    const others = rows.filter(({ group }) => group !== name);
    return await put('v1/login/groups', others.toSpliced(at < 0 ? others.length : at, 0, ...own));
  }
  const path: string = `v1/${section}/${encodeURIComponent(name)}`;
  if (isDeletion) return await client.send({ method: 'DELETE', path, about });
  // A file describes the whole pool, while the API keeps a rate that isn't mentioned.
  return await put(path, section === 'pools' ? { rate: '', ...values } : values);
}
