import { convertField, type FieldName } from '../../schedule/foreign-fields.ts';
import { sharedTexts } from '../foreign-jobs.ts';
import { Refusal, type TrackedValue } from '../tracked-value.ts';

const fieldNames: readonly FieldName[] = ['second', 'minute', 'hour', 'dayOfMonth', 'month', 'dayOfWeek'];

const isAny = (field = '*'): boolean => /^[*?]$/.test(field);

/** Converts a schedule. Rundeck uses the format of Quartz, where 1 is Sunday. */
export function readSchedule(job: TrackedValue): string {
  job.at('schedules').refuse('it uses schedules of its project, which are not in the file: give it its own schedule');
  const schedule = job.at('schedule').essential();
  if (!schedule.isSet) return '@manually';
  const crontab = schedule.at('crontab').text().trim();
  if (crontab !== '')
    schedule.harmlessKeys({ 'crontab takes precedence': ['time', 'dayofmonth', 'weekday', 'month', 'year'] });
  const fields = crontab === '' ? fieldsOf(schedule) : crontab.split(/\s+/);
  if (!isAny(fields[6])) throw new Refusal(sharedTexts.years);
  const converted = fieldNames.map((name, at) => convertField(fields[at] ?? '', name, 1));
  if (converted.includes(null) || !(isAny(fields[3]) || isAny(fields[5])))
    throw new Refusal(`the schedule ${JSON.stringify(fields.join(' '))} is not valid in Quartz`);
  return converted.join(' ');
}

function fieldsOf(schedule: TrackedValue): readonly string[] {
  // In XML, these values are attributes of elements with the same name.
  const inner = (key: string): string => (schedule.at(key).isMap ? schedule.at(key, key) : schedule.at(key)).text();
  // In XML, the day of the month is an attribute of the month.
  const [inMonth, own] = [schedule.at('month', 'day').text(), schedule.at('dayofmonth', 'day').text()];
  const day = inMonth || own || '?';
  const weekday = schedule.at('weekday', 'day');
  if (day !== '?') weekday.harmless('Rundeck ignores it if the day of the month is set');
  return [
    ...['seconds', 'minute', 'hour'].map((key) => schedule.at('time', key).text() || '0'),
    day,
    inner('month') || '*',
    day === '?' ? weekday.text() || '*' : '?',
    inner('year') || '*',
  ].map((field) => field.trim());
}
