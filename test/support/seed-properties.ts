import fc from 'fast-check';
import { runSeed } from './seed.ts';

fc.configureGlobal({ seed: runSeed });
