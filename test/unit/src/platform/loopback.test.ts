import { expect, it } from 'vitest';
import { isLoopback } from '../../../../src/platform/loopback.ts';

it.each(['localhost', '127.0.0.1', '127.8.9.1', '127.1', '::1', '0:0:0:0:0:0:0:1', '::ffff:127.0.0.1'])(
  '%s refers to this machine',
  (host) => expect(isLoopback(host)).toBe(true),
);

it.each(['', '0.0.0.0', '::', '10.0.0.1', '::ffff:10.0.0.1', '1127.0.0.1', '127.example.com', 'localhost.example.com'])(
  '"%s" can refer to other machines',
  (host) => expect(isLoopback(host)).toBe(false),
);
