import { loadUwsPackage } from '../../../src/http/uws-package.ts';
import type { Uws } from './uws-server.ts';

export const loadUws = loadUwsPackage<Uws>;
