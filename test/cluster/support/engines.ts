import { loadUws } from '../../../actors/api/server/uws-package.ts';
import type { NodeOptions } from '../../support/processes/node-process.ts';

type Engine = readonly [engine: string, options: NodeOptions];

const nodeHttp: Engine = ['node:http', { flags: ['--http-server=node'] }];

/** Node options for each HTTP server that runs on this system. */
export const engines: readonly Engine[] = loadUws().ok ? [['uWebSockets.js', {}], nodeHttp] : [nodeHttp];
