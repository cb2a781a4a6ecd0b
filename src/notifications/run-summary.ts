import { jobName } from '../common/units.ts';
import type { Notification } from './notification.ts';

/** A message about the runs of a period. */
export interface RunSummaryMessage {
  /** Whose runs the message is about, such as `Carillon:`. */
  readonly title: string;
  /** For example `3 jobs failed, 1,204 runs succeeded`. */
  readonly headline: string;
  readonly hasProblems: boolean;
  /** Each has an optional page of the web interface, as a path that is relative to its URL. */
  readonly lines: readonly { readonly text: string; readonly page: string }[];
  /** The page that shows all runs of the period. */
  readonly page: string;
}

/** Named webhooks receive the message with the event `failure` or `success`. */
export function summaryNotification(message: RunSummaryMessage): Notification {
  const { title, headline, hasProblems, lines, page } = message;
  const texts = lines.map(({ text }) => text);
  return {
    event: hasProblems ? 'failure' : 'success',
    job: jobName('summary'),
    summary: headline,
    headline: () => headline,
    output: '',
    run: null,
    list: {
      title,
      jobs: [],
      headlines: [],
      lines: texts,
      count: texts.length,
      page,
      pages: lines.map((line) => line.page),
    },
  };
}
