import { convertField, type FieldName } from '../../schedule/foreign-fields.ts';
import { sharedTexts } from '../foreign-jobs.ts';
import { TrackedValue } from '../tracked-value.ts';

const fieldNames: readonly FieldName[] = ['second', 'minute', 'hour', 'dayOfMonth', 'month', 'dayOfWeek'];

const isAny = (field = '*'): boolean => /^[*?]$/.test(field);

interface ConvertedSchedule {
  readonly schedule: string;
  /** Contains the schedule if it is turned off. */
  readonly comment: string | null;
}

/** A job whose schedule is turned off can still be run manually. Enabling it must not start the schedule. */
export function readSchedule(job: TrackedValue): ConvertedSchedule {
  const [written, ofProject] = [job.at('schedule'), job.at('schedules')];
  if (job.at('scheduleEnabled').flag(true)) {
    ofProject.refuse('it uses schedules of its project, which are not in the file: copy their times into its schedule');
    return { schedule: written.attempt(() => convert(written), '@manually'), comment: null };
  }
  ofProject.harmless('the schedule is turned off');
  if (!written.isSet) return { schedule: '@manually', comment: null };
  const copy = new TrackedValue(written.whole());
  const converted = copy.attempt(() => convert(copy), null);
  job.note('its schedule is turned off in Rundeck, so it becomes @manually. A comment contains the schedule');
  return {
    schedule: '@manually',
    comment:
      converted === null || copy.refusals.length > 0
        ? `Turned off in Rundeck: ${JSON.stringify(written.whole())}`
        : `Turned off in Rundeck: schedule: ${JSON.stringify(converted)}`,
  };
}

/** Where Rundeck expects values that people also write directly below `schedule`. */
const places: Readonly<Record<string, string>> = {
  seconds: 'time.seconds',
  minute: 'time.minute',
  hour: 'time.hour',
  time: 'time.hour and schedule.time.minute',
  weekday: 'weekday.day',
  dayofmonth: 'dayofmonth.day',
  day: 'weekday.day or schedule.dayofmonth.day',
};

/** Converts a schedule. Rundeck uses the format of Quartz, where 1 is Sunday. */
function convert(schedule: TrackedValue): string {
  schedule.essential();
  if (!schedule.isSet) return '@manually';
  const crontab = schedule.at('crontab').text().trim();
  if (crontab !== '')
    schedule.harmlessKeys({ 'crontab takes precedence': ['time', 'dayofmonth', 'weekday', 'month', 'year'] });
  for (const [key, place] of crontab === '' ? Object.entries(places) : []) {
    if (!schedule.at(key).isMap)
      schedule.at(key).refuse(`schedule.${key} is in the wrong place: write it as schedule.${place}`);
  }
  const fields = crontab === '' ? fieldsOf(schedule) : crontab.split(/\s+/);
  if (!isAny(fields[6])) schedule.reject(sharedTexts.years);
  const converted = fieldNames.map((name, at) => convertField(fields[at] ?? '', name, 1));
  if (converted.includes(null) || !(isAny(fields[3]) || isAny(fields[5])))
    schedule.reject(`the schedule ${JSON.stringify(fields.join(' '))} is not valid in Quartz`);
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
