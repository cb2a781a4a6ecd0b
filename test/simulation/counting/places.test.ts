import { expect, it } from 'vitest';
import { Router } from '../../../actors/api/api.ts';
import { routes } from '../../../actors/api/routes.ts';
import type { Route } from '../../../actors/api/server/route.ts';
import { commands } from '../../../src/state/machine/commands.ts';
import { countedCommands, uncountedCommands, uncountedRoutes } from './places.ts';
import { changes, fleetChanges, reads } from './probes.ts';

const nameOf = ({ method, pattern }: Route): string => `${method} ${pattern}`;

it('each route has either a probe in the counting test, or a reason', () => {
  const router = new Router(true);
  const probed = [...reads, ...changes, ...fleetChanges].flatMap((probe) => {
    const [method = '', path = ''] = probe.split(/[ ?]/);
    const match = router.match(method, path);
    return match.type === 'route' ? nameOf(match.route) : [];
  });
  const placed = [...new Set(probed), ...Object.values(uncountedRoutes).flat()];
  expect(placed.sort()).toEqual(routes.map(nameOf).sort());
});

it('each command of the log is either counted, or has a reason', () => {
  const placed = [...countedCommands, ...Object.values(uncountedCommands).flat()];
  expect(placed.sort()).toEqual(Object.keys(commands).sort());
});
