import { flag, listOf, oneOf, text } from '../../encoding/shapes.ts';
import { derivedData, field, fields, inBackups, notInBackups, single, table } from '../machine/table-row.ts';
import {
  accessToken,
  auditRange,
  auditShape,
  loginGroup,
  loginSession,
  operatorsAtUpgrade,
  tokenRules,
} from './records.ts';

export const accessTables = {
  tokens: table(13, field(accessToken), inBackups),
  audit: table(14, fields(auditShape), inBackups),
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
  operatorsAtUpgrade: single(field(operatorsAtUpgrade), notInBackups('it only serves a review after the upgrade')),
  audit: single(fields(auditRange), derivedData),
} as const;
