import { parentPort, workerData } from 'node:worker_threads';
import { readCalendar } from './read-calendar.ts';

/**
 * `CalendarReader` runs this script in a new thread for each file. An uncaught error ends the thread, and is reported
 * to `CalendarReader`.
 */
void readCalendar(workerData).then((outcome) => parentPort?.postMessage(outcome));
