// Writes what `npm run campaign flips` needs to know about each test file to the file in `FLIP_REPORT`.
import { writeFileSync } from 'node:fs';

export default class FlipReporter {
  onTestRunEnd(modules) {
    const files = modules.map((module) => {
      const [failed] = module.children.allTests('failed');
      const tests = [...module.children.allTests('passed')].map((test) => ({
        id: test.id,
        durationMs: test.diagnostic().duration,
        reached: test.meta().reached ?? [],
      }));
      return {
        id: module.id,
        tests,
        path: module.relativeModuleId,
        durationMs: module.diagnostic().duration,
        reached: module.meta().reached ?? [],
        failure: failed?.fullName ?? module.errors()[0]?.message ?? null,
      };
    });
    writeFileSync(process.env.FLIP_REPORT, JSON.stringify(files));
  }
}
