import { count, flag, listOf, objectOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { type ClusterKey, isClusterKey, keyOfText } from '../../../src/security/keyring.ts';
import { askCodes, textContent } from '../server/documentation.ts';
import type { ApiError } from '../server/errors.ts';
import { refuse } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { KeyChange } from './cluster-requests.ts';

/** The keys themselves are never returned. */
const keys = objectOf({
  nodes: count,
  keys: listOf(objectOf({ id: text, nodes: count, using: count })),
  problems: listOf(objectOf({ node: text, reason: text })),
});

const shared = {
  tag: 'settings',
  access: 'admin',
  needsCurrentState: false,
  answers: { 200: ['The ids of the keys, and the nodes on which the operation failed.', keys] },
} as const;
const errors: readonly ApiError[] = [...askCodes, 'not_encrypted'];

const listKeys = route('GET /v1/keys', {
  ...shared,
  id: 'getKeys',
  summary: 'List the encryption keys of the nodes.',
  errors,
  handle: (_, services: Changing) => change(services, { type: 'list' }),
});

const installKey = route('POST /v1/keys', {
  ...shared,
  id: 'installKey',
  summary: 'Install an additional encryption key on all nodes.',
  rawBody: textContent,
  errors: [...errors, 'key_invalid'],
  handle: ({ call }, services: Changing) =>
    change(services, { type: 'install', key: keyIn(call.request.body) ?? refuse('key_invalid') }),
});

const useKey = route('POST /v1/keys/:key/use', {
  ...shared,
  id: 'useKey',
  summary: 'Make all nodes encrypt with an installed key.',
  errors: [...errors, 'key_not_found', 'key_in_use'],
  handle: ({ path }, services: Changing) => change(services, { type: 'use', id: path.key }),
});

const removeKey = route('DELETE /v1/keys/:key', {
  ...shared,
  id: 'removeKey',
  summary: 'Remove an unused encryption key from all nodes.',
  query: { force: { ...flag, description: "Remove the key even if some nodes don't respond." } },
  errors: [...errors, 'key_in_use'],
  handle: ({ path, query }, services: Changing) =>
    change(services, { type: 'remove', id: path.key, ...(query.force === true ? { force: true } : {}) }),
});

export const encryptionKeyRoutes = [listKeys, installKey, useKey, removeKey];

type Changing = Pick<Services, 'requests' | 'writes'>;

const change =
  ({ requests, writes }: Changing, keyChange: KeyChange): Reply<ValueOf<typeof keys>> =>
  ({ whenDone }) =>
    requests.changeKeys(
      keyChange,
      whenDone((report) => {
        if (keyChange.type !== 'list')
          writes.recordAuditEntry(`key_${keyChange.type}`, keyChange.type === 'install' ? '' : keyChange.id);
        return report;
      }),
    );

/** Maximum length of a request body that can contain a key. The key itself has 44 characters. */
const KEY_CHARACTERS = 200;

function keyIn(body: Uint8Array): ClusterKey | null {
  if (body.length > KEY_CHARACTERS) return null;
  const key = keyOfText(new TextDecoder().decode(body).trim());
  return isClusterKey(key) ? key : null;
}
