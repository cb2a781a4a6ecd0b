import { parentPort, workerData } from 'node:worker_threads';
import { makePinnedPair } from './certificates.ts';

parentPort?.postMessage(makePinnedPair(workerData));
