import { expect, it } from 'vitest';
import { findFullHostName } from '../../../../src/platform/full-host-name.ts';

const nothing = { hostname: 'web1', mailname: '', hosts: '', resolver: '' };

it.each([
  ['the host name itself if it has a domain', { hostname: 'web1.example.com' }, 'web1.example.com'],
  ['the name in /etc/mailname', { hostname: 'web1.internal.net', mailname: 'example.com\n' }, 'example.com'],
  [
    'the name in /etc/hosts',
    { hosts: '127.0.0.1 localhost\n127.0.1.1 web1.example.com web1 # me\n' },
    'web1.example.com',
  ],
  [
    'the search domain of the DNS resolver',
    { resolver: 'nameserver 10.0.0.1\nsearch example.com example.net\n' },
    'web1.example.com',
  ],
  ['no domain if the search domain is the root', { resolver: 'search .\n' }, 'web1.localdomain'],
  ['no domain if none is configured', { mailname: 'web1\n', hosts: '127.0.1.1 web1\n' }, 'web1.localdomain'],
])('the full host name is determined correctly: %s', (_, known, full) => {
  expect(findFullHostName({ ...nothing, ...known })).toBe(full);
});
