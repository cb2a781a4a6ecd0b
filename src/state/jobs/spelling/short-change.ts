import { shortSchedule } from '../../../schedule/foreign-schedules.ts';
import { inShortSpelling } from './short-keys.ts';

/** A changed setting of a job. A value is null if the setting isn't set. */
export interface SettingChange {
  readonly key: string;
  readonly before: string | null;
  readonly after: string | null;
}

/** Returns a change from the API in the spelling of the guide. */
export function shortChange({ key: path, before, after }: SettingChange): SettingChange {
  const key = inShortSpelling(path);
  return { key, before: before && shortValue(key, before), after: after && shortValue(key, after) };
}

function shortValue(key: string, value: string): string {
  if (key === 'schedule') return shortSchedule(value);
  // HTTP jobs store a number of seconds.
  return key === 'timeout' && /^\d+$/.test(value) ? `${value}s` : value;
}
