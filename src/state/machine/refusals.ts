import { calendarRefusals } from '../calendars/refusals.ts';
import { crontabRefusals } from '../crontabs/refusals.ts';
import { inboundRefusals } from '../inbound/refusals.ts';
import { jobRefusals } from '../jobs/refusals.ts';
import { nodeRefusals } from '../nodes/refusals.ts';
import { pauseRefusals } from '../pauses/refusals.ts';
import { rerunRefusals } from '../reruns/refusals.ts';
import { runRefusals } from '../runs/refusals.ts';
import { secretRefusals } from '../secrets/refusals.ts';
import { variableRefusals } from '../variables/refusals.ts';

/** Errors by their code, with the HTTP status of the response and a message that says what to do. */
export type ErrorTexts = Readonly<Record<string, readonly [status: number, sentence: string]>>;

/**
 * The errors with which commands can be refused. The API returns them to clients. Errors that only a handler of the API
 * returns are described in that handler's file.
 */
export const refusals = {
  limit_reached: [422, 'A limit was reached: /ui/docs/reference/limits lists all limits.'],
  ...jobRefusals,
  ...runRefusals,
  ...rerunRefusals,
  ...pauseRefusals,
  ...calendarRefusals,
  ...nodeRefusals,
  ...secretRefusals,
  ...variableRefusals,
  ...crontabRefusals,
  ...inboundRefusals,
} as const satisfies ErrorTexts;

export type RefusalCode = keyof typeof refusals;
