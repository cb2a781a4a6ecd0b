import { type ApiClient, listOf, objectIn } from '../../client/api-client.ts';
import type { Plan } from './plan.ts';

/** Says which jobs repeat or leave out a run because their calendars change. */
export async function calendarNotes({ settings }: Plan, client: ApiClient): Promise<readonly string[]> {
  const notes: string[] = [];
  for (const { name: about, setting, isDeletion } of settings) {
    if (setting.section !== 'calendars' || isDeletion) continue;
    const path = `v1/calendars/${encodeURIComponent(setting.name)}/preview` as const;
    const answer = await client.send({ method: 'POST', path, body: JSON.stringify(setting.values), about });
    if (answer.status === 200)
      notes.push(...listOf(objectIn(answer), 'effects').map((effect) => `${about}: ${effect}`));
  }
  return notes;
}
