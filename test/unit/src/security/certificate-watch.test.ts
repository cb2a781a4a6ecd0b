import { beforeEach, describe, expect, it } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import { CertificateWatch, type LoadedKeyPair } from '../../../../src/security/tls-files.ts';

const day = 86_400_000;
const pair = (fromDay: number, toDay: number): LoadedKeyPair => ({
  ok: true,
  certificates: '',
  key: '',
  validFromMs: fromDay * day,
  expiresAtMs: toDay * day,
});

describe('the certificate monitor', () => {
  let now = 0;
  let found: LoadedKeyPair | null;
  let lines: string[];
  let counted: string[];
  let used: number[];
  let announced: string[];
  let watch: CertificateWatch;

  const say = (level: string) => (message: string, fields?: object) => {
    lines.push([level, message, ...Object.values(fields ?? {}).slice(1)].join(' | '));
  };
  const at = (days: number): string[] => {
    now = days * day;
    lines = [];
    watch.look();
    return lines;
  };

  beforeEach(() => {
    [now, found, lines, counted, used] = [0, pair(0, 90), [], [], []];
    const log = { debug: say('debug'), info: say('info'), warn: say('warn'), error: say('error'), fatal: say('fatal') };
    const count = (name: string): void => void counted.push(name);
    const gauge = (_: string, value: number): void => void used.push((value * 1_000) / day);
    const look = (): LoadedKeyPair | null => {
      const news = found;
      found = null;
      return news;
    };
    announced = [];
    watch = new CertificateWatch(
      { log, count, gauge, wallNow: () => wallMs(now) },
      { use: 'http', look, renewed: () => undefined, announceEnd: (_, date) => announced.push(date) },
    );
  });

  it('announces the end in the last tenth of 90 days, and withdraws it after a renewal', () => {
    for (const days of [80, 81]) at(days);
    found = pair(81, 171);
    for (const days of [82, 83]) at(days);
    expect(announced).toEqual(['1970-04-01', '']);
  });

  it('warns once a day in the last two weeks before the expiry, until the certificate is renewed', () => {
    expect(at(75)).toEqual([]);
    expect(at(76)).toEqual(['warn | the certificate expires soon: renew its files | 1970-04-01T00:00:00.000Z']);
    expect(at(76.9)).toEqual([]);
    expect(at(77)).toHaveLength(1);
    expect(at(90)).toEqual(['error | THE CERTIFICATE HAS EXPIRED: renew its files | 1970-04-01T00:00:00.000Z']);
    found = pair(90, 180);
    expect(at(91)).toEqual(['info | now using the renewed certificate | 1970-06-30T00:00:00.000Z']);
    expect(at(92)).toEqual([]);
    expect(used).toEqual([90, 180]);
  });

  it('keeps the current certificate if the new files are invalid or have expired', () => {
    found = { ok: false, problem: 'a: it contains no certificate in PEM format' };
    expect(at(1)).toEqual([
      "error | THE NEW CERTIFICATE CAN'T BE USED: continuing with the previous one | a: it contains no certificate in PEM format",
    ]);
    found = pair(-90, 0.5);
    expect(at(1).join()).toContain('it expired at 1970-01-01T12:00:00.000Z');
    expect(used).toEqual([90]);
    expect(counted).toEqual(Array(2).fill('certificate_renewals_failed_total{use="http"}'));
  });
});
