import { copyFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { findServerZone, type ServerZone } from '../../../../src/schedule/time-zones.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const berlin = 'TZif of Berlin\nCET-1CEST,M3.5.0,M10.5.0/3\n';

describe("the server's time zone", () => {
  let folder: TemporaryFolder;
  const at = (name: string): string => path.join(folder.path, name);
  const find = (variable?: string): ServerZone =>
    findServerZone(variable, { localTime: at('localtime'), nameOfLocalTime: at('timezone'), zones: at('zoneinfo') });

  /** The same files as in most container images. */
  beforeEach(() => {
    folder = new TemporaryFolder();
    folder.write('zoneinfo/Etc/UTC', 'TZif of UTC\nUTC0\n');
    folder.write('zoneinfo/Europe/Berlin', berlin);
    folder.write('zoneinfo/Arctic/Longyearbyen', berlin);
    folder.write('zoneinfo/Asia/Tokyo', 'TZif of Tokyo\nJST-9\n');
    symlinkSync('Etc/UTC', at('zoneinfo/UTC'));
    symlinkSync(at('zoneinfo/Etc/UTC'), at('localtime'));
    folder.write('timezone', 'Etc/UTC\n');
  });
  afterEach(() => folder.remove());

  it.each([
    ['Europe/Berlin', 'Europe/Berlin'],
    [':Europe/Berlin', 'Europe/Berlin'],
    ['posix/Europe/Berlin', 'Europe/Berlin'],
    ['/usr/share/zoneinfo/Europe/Berlin', 'Europe/Berlin'],
    [':/usr/share/zoneinfo/right/Europe/Berlin', 'Europe/Berlin'],
    ['', 'UTC'],
    [':', 'UTC'],
  ])('is read from TZ=%s', (variable, name) => {
    expect(find(variable)).toEqual({ name, unread: null });
  });

  it('is that of the file that /etc/localtime links to', () => {
    expect(find()).toEqual({ name: 'UTC', unread: null });
    folder.delete('localtime');
    symlinkSync(at('zoneinfo/Asia/Tokyo'), at('localtime'));
    for (const variable of [undefined, at('localtime'), `:${at('localtime')}`]) {
      expect(find(variable)).toEqual({ name: 'Asia/Tokyo', unread: null });
    }
  });

  it.each(['share/zoneinfo.default', 'timezone.d/2026a.1.0/zoneinfo', 'zoneinfo-leaps'])(
    'keeps its name if the file is in %s, although an earlier zone has the same content',
    (zones) => {
      folder.write(`${zones}/Europe/Berlin`, berlin);
      folder.delete('localtime');
      symlinkSync(at(`${zones}/Europe/Berlin`), at('localtime'));
      expect(find()).toEqual({ name: 'Europe/Berlin', unread: null });
    },
  );

  it('is that of the zone file with the same content if /etc/localtime is not a link', () => {
    folder.delete('localtime');
    folder.write('localtime', berlin);
    expect(find()).toEqual({ name: 'Arctic/Longyearbyen', unread: null });
    folder.write('timezone', 'Europe/Berlin\n');
    expect(find()).toEqual({ name: 'Europe/Berlin', unread: null });
  });

  it('is found even if /etc/localtime links to UTC, but the content of that file was replaced', () => {
    copyFileSync(at('zoneinfo/Asia/Tokyo'), at('localtime'));
    expect(find()).toEqual({ name: 'Asia/Tokyo', unread: null });
  });

  it('is determined by Intl if the system has no /etc/localtime', () => {
    folder.delete('localtime');
    expect(find().unread).toBeNull();
  });

  it.each(['CET-1CEST', 'europe/berlin', 'Mars/Phobos', 'Europe', '/nowhere/localtime'])(
    'is UTC, and the value is reported as unreadable, for TZ=%s',
    (variable) => {
      expect(find(variable)).toEqual({ name: 'UTC', unread: variable });
    },
  );

  it('is UTC, and /etc/localtime is reported as unreadable, if no zone file has the same content', () => {
    folder.delete('localtime');
    folder.write('localtime', 'TZif of elsewhere\nXST-5\n');
    expect(find()).toEqual({ name: 'UTC', unread: at('localtime') });
  });
});
