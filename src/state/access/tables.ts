import { wallMs } from '../../common/units.ts';
import { listOf, oneOf, text } from '../../encoding/shapes.ts';
import { encodeFields, field, fields, openFields, table } from '../machine/table-row.ts';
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
  tokens: table(13, field(accessToken)),
  audit: table(14, { encode: encodeAudit, decode: decodeAudit }),
  /** People who have logged in with single sign-on. */
  sessions: table(53, fields(loginSession)),
} as const;

export const accessSingles = {
  /** Where tokens are required. This is a separate record because it is read for each API request. */
  tokens: field(oneOf(...tokenRules)),
  /** Truncated hashes of revoked tokens, oldest first. */
  revoked: field(listOf(text())),
  loginGroups: field(listOf(loginGroup)),
  audit: fields(auditRange),
} as const;
