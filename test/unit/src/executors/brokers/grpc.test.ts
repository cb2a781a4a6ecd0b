import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { record } from '../../../../support/api/client-calls.ts';
import { GrpcTower } from '../../../../support/services/grpc-tower.ts';

let tower: GrpcTower;
let silent: GrpcTower;

beforeAll(async () => {
  tower = await GrpcTower.start({ reflects: true });
  silent = await GrpcTower.start({ reflects: false });
});
afterAll(() => {
  tower.stop();
  silent.stop();
});

const ring = (config: Readonly<Record<string, string>>): Promise<string> =>
  record('grpc', { url: `${tower.address}/bells.v1.Tower/Ring`, ...config });

describe('the grpc executor', () => {
  it('gets the message types by server reflection, and outputs the response', async () => {
    const body = JSON.stringify({ bellName: 'tenor', times: '9007199254740993', duration: '1.5s' });
    const output = await ring({ body, headers: '["Bell-Key: a:b"]' });
    expect(JSON.parse(output)).toEqual({
      bellName: 'tenor',
      times: '9007199254740993',
      rungAt: '2027-01-15T08:00:00.005Z',
    });
    expect(tower.keys).toEqual(['a:b']);
    expect(JSON.parse(await ring({}))).toEqual({ rungAt: '2027-01-15T08:00:00.005Z' });
  });

  it('can call a streaming method: it sends one message per JSON document, and prints each response', async () => {
    const url = `${tower.address}/bells.v1.Tower/RingAll`;
    const output = await ring({ url, body: '{"bell_name":"one"}\n{"bell_name":"two"}\n' });
    expect([...output.matchAll(/"bellName": "(\w+)"/g)].map(([, name]) => name)).toEqual(['one', 'two']);
  });

  it('fails unless the server returns the expected status code', async () => {
    const body = '{"bellName":"none"}';
    expect(await ring({ body })).toBe('failed: server returned NotFound code, expected OK\nno such bell\n');
    expect(await ring({ body, expectCode: '5' })).toBe('no such bell\n');
    expect(await ring({ expectCode: '16' })).toMatch(/^failed: server returned OK code, expected Unauthenticated\n/);
    expect(await ring({ expectCode: '99' })).toMatch(/expected Code\(99\)/);
  });

  it.each([
    [{ url: '' }, 'url is empty'],
    [{ url: 'localhost:1' }, 'we require at least a url and a path to do a proto request'],
    [{ timeout: 'soon' }, 'Invalid timeout'],
    [{ expectCode: '-1' }, 'Invalid timeout'],
    [{ headers: 'Key: value' }, 'Parsing headers failed'],
    [
      { body: '{"clapper":1}' },
      'body is not a valid bells.v1.Ring: cannot decode message bells.v1.Ring from JSON: key "clapper" is unknown',
    ],
  ])('fails with the reason if its config is invalid: %j', async (config, error) => {
    expect(await ring(config)).toBe(`failed: ${error}\n`);
  });

  it('fails if the server lacks the method or reflection, is unreachable, or does not respond', async () => {
    expect(await ring({ url: `${tower.address}/bells.v1.Tower/Stop` })).toMatch(
      /^failed: Failed querying reflection server: service "bells.v1.Tower" does not include a method named "Stop"/,
    );
    expect(await ring({ url: `${tower.address}/none.Tower/Ring` })).toMatch(/does not expose service "none.Tower"/);
    expect(await ring({ url: `${silent.address}/bells.v1.Tower/Ring` })).toMatch(/does not support the reflection API/);
    expect(await ring({ url: '127.0.0.1:1/bells.v1.Tower/Ring' })).toMatch(/ECONNREFUSED/);
    expect(await ring({ body: '{"bellName":"silent"}', timeout: '1' })).toBe('failed: no response within 1 s\n');
  });
});
