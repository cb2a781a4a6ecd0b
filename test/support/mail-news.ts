import type { Mail } from '../../src/notifications/mail.ts';

/** Returns what an email says, in the words of a subject. A reply has this in its first line, with a time in UTC. */
export const newsOf = ({ subject, text }: Pick<Mail, 'subject' | 'text'>): string =>
  subject.startsWith('Re: ')
    ? (text.split('\n')[0] ?? '').replace(/ (?:\(.*?\) )?(?:at|since|from) [^;]*? UTC,?/, '')
    : subject;
