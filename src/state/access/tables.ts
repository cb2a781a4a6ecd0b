import { wallMs } from '../../common/units.ts';
import { flag, listOf, oneOf, text } from '../../encoding/shapes.ts';
import {
  encodeFields,
  field,
  fields,
  inBackups,
  notInBackups,
  openFields,
  pastActivity,
  single,
  table,
} from '../machine/table-row.ts';
import { type AuditRecord, accessToken, auditRange, loginGroup, loginSession, tokenRules } from './records.ts';

export const encodeAudit = ({ who, from, atMs, action, about, jobs }: AuditRecord): Uint8Array =>
  encodeFields([[who, from, atMs], action, about, ...(jobs === undefined ? [] : [jobs])]);

export function decodeAudit(bytes: Uint8Array): AuditRecord {
  const reader = openFields(bytes, 'audit');
  const by = reader.tuple('by');
  const requester = { who: by.string(), from: by.string(), atMs: wallMs(by.number()) };
  const [action, about] = [reader.string(), reader.string()];
  return { ...requester, action, about, ...(reader.remaining === 0 ? {} : { jobs: reader.string() }) };
}

export const accessTables = {
  tokens: table(13, field(accessToken), inBackups),
  audit: table(14, { encode: encodeAudit, decode: decodeAudit }, pastActivity),
  /** People who have logged in with single sign-on. */
  sessions: table(
    53,
    fields(loginSession),
    notInBackups('people log in again, so that a stolen backup contains no sessions'),
  ),
} as const;

export const accessSingles = {
  /** The setting `tokens`. */
  tokens: single(field(oneOf(...tokenRules)), inBackups),
  /** Set for good when somebody logs in, or when a token or the setting `everywhere` could no longer show it. */
  hasEndedFirstSteps: single(field(flag), notInBackups('the tokens and the setting of a backup set it again')),
  /** Truncated hashes of revoked tokens, oldest first. */
  revoked: single(field(listOf(text())), inBackups),
  loginGroups: single(field(listOf(loginGroup)), inBackups),
  audit: single(fields(auditRange), pastActivity),
} as const;
