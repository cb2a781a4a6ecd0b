import { readFileSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDefaultZone, isNameOfUtc, type ZoneLookup, type ZoneSource, ZoneTable } from './zone-table.ts';

/**
 * Names in the IANA time zone database (2025b, including links but not `Factory`). This list is needed because Intl
 * ignores case and accepts additional names, which Dkron rejects.
 */
export const zoneNames: ReadonlySet<string> = new Set(
  `
Africa/Abidjan Africa/Accra Africa/Addis_Ababa Africa/Algiers Africa/Asmara Africa/Asmera Africa/Bamako
Africa/Bangui Africa/Banjul Africa/Bissau Africa/Blantyre Africa/Brazzaville Africa/Bujumbura Africa/Cairo
Africa/Casablanca Africa/Ceuta Africa/Conakry Africa/Dakar Africa/Dar_es_Salaam Africa/Djibouti Africa/Douala
Africa/El_Aaiun Africa/Freetown Africa/Gaborone Africa/Harare Africa/Johannesburg Africa/Juba Africa/Kampala
Africa/Khartoum Africa/Kigali Africa/Kinshasa Africa/Lagos Africa/Libreville Africa/Lome Africa/Luanda
Africa/Lubumbashi Africa/Lusaka Africa/Malabo Africa/Maputo Africa/Maseru Africa/Mbabane Africa/Mogadishu
Africa/Monrovia Africa/Nairobi Africa/Ndjamena Africa/Niamey Africa/Nouakchott Africa/Ouagadougou Africa/Porto-Novo
Africa/Sao_Tome Africa/Timbuktu Africa/Tripoli Africa/Tunis Africa/Windhoek America/Adak America/Anchorage
America/Anguilla America/Antigua America/Araguaina America/Argentina/Buenos_Aires America/Argentina/Catamarca
America/Argentina/ComodRivadavia America/Argentina/Cordoba America/Argentina/Jujuy America/Argentina/La_Rioja
America/Argentina/Mendoza America/Argentina/Rio_Gallegos America/Argentina/Salta America/Argentina/San_Juan
America/Argentina/San_Luis America/Argentina/Tucuman America/Argentina/Ushuaia America/Aruba America/Asuncion
America/Atikokan America/Atka America/Bahia America/Bahia_Banderas America/Barbados America/Belem America/Belize
America/Blanc-Sablon America/Boa_Vista America/Bogota America/Boise America/Buenos_Aires America/Cambridge_Bay
America/Campo_Grande America/Cancun America/Caracas America/Catamarca America/Cayenne America/Cayman America/Chicago
America/Chihuahua America/Ciudad_Juarez America/Coral_Harbour America/Cordoba America/Costa_Rica America/Coyhaique
America/Creston America/Cuiaba America/Curacao America/Danmarkshavn America/Dawson America/Dawson_Creek
America/Denver America/Detroit America/Dominica America/Edmonton America/Eirunepe America/El_Salvador
America/Ensenada America/Fort_Nelson America/Fort_Wayne America/Fortaleza America/Glace_Bay America/Godthab
America/Goose_Bay America/Grand_Turk America/Grenada America/Guadeloupe America/Guatemala America/Guayaquil
America/Guyana America/Halifax America/Havana America/Hermosillo America/Indiana/Indianapolis America/Indiana/Knox
America/Indiana/Marengo America/Indiana/Petersburg America/Indiana/Tell_City America/Indiana/Vevay
America/Indiana/Vincennes America/Indiana/Winamac America/Indianapolis America/Inuvik America/Iqaluit
America/Jamaica America/Jujuy America/Juneau America/Kentucky/Louisville America/Kentucky/Monticello America/Knox_IN
America/Kralendijk America/La_Paz America/Lima America/Los_Angeles America/Louisville America/Lower_Princes
America/Maceio America/Managua America/Manaus America/Marigot America/Martinique America/Matamoros America/Mazatlan
America/Mendoza America/Menominee America/Merida America/Metlakatla America/Mexico_City America/Miquelon
America/Moncton America/Monterrey America/Montevideo America/Montreal America/Montserrat America/Nassau
America/New_York America/Nipigon America/Nome America/Noronha America/North_Dakota/Beulah
America/North_Dakota/Center America/North_Dakota/New_Salem America/Nuuk America/Ojinaga America/Panama
America/Pangnirtung America/Paramaribo America/Phoenix America/Port-au-Prince America/Port_of_Spain
America/Porto_Acre America/Porto_Velho America/Puerto_Rico America/Punta_Arenas America/Rainy_River
America/Rankin_Inlet America/Recife America/Regina America/Resolute America/Rio_Branco America/Rosario
America/Santa_Isabel America/Santarem America/Santiago America/Santo_Domingo America/Sao_Paulo America/Scoresbysund
America/Shiprock America/Sitka America/St_Barthelemy America/St_Johns America/St_Kitts America/St_Lucia
America/St_Thomas America/St_Vincent America/Swift_Current America/Tegucigalpa America/Thule America/Thunder_Bay
America/Tijuana America/Toronto America/Tortola America/Vancouver America/Virgin America/Whitehorse America/Winnipeg
America/Yakutat America/Yellowknife Antarctica/Casey Antarctica/Davis Antarctica/DumontDUrville Antarctica/Macquarie
Antarctica/Mawson Antarctica/McMurdo Antarctica/Palmer Antarctica/Rothera Antarctica/South_Pole Antarctica/Syowa
Antarctica/Troll Antarctica/Vostok Arctic/Longyearbyen Asia/Aden Asia/Almaty Asia/Amman Asia/Anadyr Asia/Aqtau
Asia/Aqtobe Asia/Ashgabat Asia/Ashkhabad Asia/Atyrau Asia/Baghdad Asia/Bahrain Asia/Baku Asia/Bangkok Asia/Barnaul
Asia/Beirut Asia/Bishkek Asia/Brunei Asia/Calcutta Asia/Chita Asia/Choibalsan Asia/Chongqing Asia/Chungking
Asia/Colombo Asia/Dacca Asia/Damascus Asia/Dhaka Asia/Dili Asia/Dubai Asia/Dushanbe Asia/Famagusta Asia/Gaza
Asia/Harbin Asia/Hebron Asia/Ho_Chi_Minh Asia/Hong_Kong Asia/Hovd Asia/Irkutsk Asia/Istanbul Asia/Jakarta
Asia/Jayapura Asia/Jerusalem Asia/Kabul Asia/Kamchatka Asia/Karachi Asia/Kashgar Asia/Kathmandu Asia/Katmandu
Asia/Khandyga Asia/Kolkata Asia/Krasnoyarsk Asia/Kuala_Lumpur Asia/Kuching Asia/Kuwait Asia/Macao Asia/Macau
Asia/Magadan Asia/Makassar Asia/Manila Asia/Muscat Asia/Nicosia Asia/Novokuznetsk Asia/Novosibirsk Asia/Omsk
Asia/Oral Asia/Phnom_Penh Asia/Pontianak Asia/Pyongyang Asia/Qatar Asia/Qostanay Asia/Qyzylorda Asia/Rangoon
Asia/Riyadh Asia/Saigon Asia/Sakhalin Asia/Samarkand Asia/Seoul Asia/Shanghai Asia/Singapore Asia/Srednekolymsk
Asia/Taipei Asia/Tashkent Asia/Tbilisi Asia/Tehran Asia/Tel_Aviv Asia/Thimbu Asia/Thimphu Asia/Tokyo Asia/Tomsk
Asia/Ujung_Pandang Asia/Ulaanbaatar Asia/Ulan_Bator Asia/Urumqi Asia/Ust-Nera Asia/Vientiane Asia/Vladivostok
Asia/Yakutsk Asia/Yangon Asia/Yekaterinburg Asia/Yerevan Atlantic/Azores Atlantic/Bermuda Atlantic/Canary
Atlantic/Cape_Verde Atlantic/Faeroe Atlantic/Faroe Atlantic/Jan_Mayen Atlantic/Madeira Atlantic/Reykjavik
Atlantic/South_Georgia Atlantic/St_Helena Atlantic/Stanley Australia/ACT Australia/Adelaide Australia/Brisbane
Australia/Broken_Hill Australia/Canberra Australia/Currie Australia/Darwin Australia/Eucla Australia/Hobart
Australia/LHI Australia/Lindeman Australia/Lord_Howe Australia/Melbourne Australia/NSW Australia/North
Australia/Perth Australia/Queensland Australia/South Australia/Sydney Australia/Tasmania Australia/Victoria
Australia/West Australia/Yancowinna Brazil/Acre Brazil/DeNoronha Brazil/East Brazil/West CET CST6CDT Canada/Atlantic
Canada/Central Canada/Eastern Canada/Mountain Canada/Newfoundland Canada/Pacific Canada/Saskatchewan Canada/Yukon
Chile/Continental Chile/EasterIsland Cuba EET EST EST5EDT Egypt Eire Etc/GMT Etc/GMT+0 Etc/GMT+1 Etc/GMT+10
Etc/GMT+11 Etc/GMT+12 Etc/GMT+2 Etc/GMT+3 Etc/GMT+4 Etc/GMT+5 Etc/GMT+6 Etc/GMT+7 Etc/GMT+8 Etc/GMT+9 Etc/GMT-0
Etc/GMT-1 Etc/GMT-10 Etc/GMT-11 Etc/GMT-12 Etc/GMT-13 Etc/GMT-14 Etc/GMT-2 Etc/GMT-3 Etc/GMT-4 Etc/GMT-5 Etc/GMT-6
Etc/GMT-7 Etc/GMT-8 Etc/GMT-9 Etc/GMT0 Etc/Greenwich Etc/UCT Etc/UTC Etc/Universal Etc/Zulu Europe/Amsterdam
Europe/Andorra Europe/Astrakhan Europe/Athens Europe/Belfast Europe/Belgrade Europe/Berlin Europe/Bratislava
Europe/Brussels Europe/Bucharest Europe/Budapest Europe/Busingen Europe/Chisinau Europe/Copenhagen Europe/Dublin
Europe/Gibraltar Europe/Guernsey Europe/Helsinki Europe/Isle_of_Man Europe/Istanbul Europe/Jersey Europe/Kaliningrad
Europe/Kiev Europe/Kirov Europe/Kyiv Europe/Lisbon Europe/Ljubljana Europe/London Europe/Luxembourg Europe/Madrid
Europe/Malta Europe/Mariehamn Europe/Minsk Europe/Monaco Europe/Moscow Europe/Nicosia Europe/Oslo Europe/Paris
Europe/Podgorica Europe/Prague Europe/Riga Europe/Rome Europe/Samara Europe/San_Marino Europe/Sarajevo
Europe/Saratov Europe/Simferopol Europe/Skopje Europe/Sofia Europe/Stockholm Europe/Tallinn Europe/Tirane
Europe/Tiraspol Europe/Ulyanovsk Europe/Uzhgorod Europe/Vaduz Europe/Vatican Europe/Vienna Europe/Vilnius
Europe/Volgograd Europe/Warsaw Europe/Zagreb Europe/Zaporozhye Europe/Zurich GB GB-Eire GMT GMT+0 GMT-0 GMT0
Greenwich HST Hongkong Iceland Indian/Antananarivo Indian/Chagos Indian/Christmas Indian/Cocos Indian/Comoro
Indian/Kerguelen Indian/Mahe Indian/Maldives Indian/Mauritius Indian/Mayotte Indian/Reunion Iran Israel Jamaica
Japan Kwajalein Libya MET MST MST7MDT Mexico/BajaNorte Mexico/BajaSur Mexico/General NZ NZ-CHAT Navajo PRC PST8PDT
Pacific/Apia Pacific/Auckland Pacific/Bougainville Pacific/Chatham Pacific/Chuuk Pacific/Easter Pacific/Efate
Pacific/Enderbury Pacific/Fakaofo Pacific/Fiji Pacific/Funafuti Pacific/Galapagos Pacific/Gambier
Pacific/Guadalcanal Pacific/Guam Pacific/Honolulu Pacific/Johnston Pacific/Kanton Pacific/Kiritimati Pacific/Kosrae
Pacific/Kwajalein Pacific/Majuro Pacific/Marquesas Pacific/Midway Pacific/Nauru Pacific/Niue Pacific/Norfolk
Pacific/Noumea Pacific/Pago_Pago Pacific/Palau Pacific/Pitcairn Pacific/Pohnpei Pacific/Ponape Pacific/Port_Moresby
Pacific/Rarotonga Pacific/Saipan Pacific/Samoa Pacific/Tahiti Pacific/Tarawa Pacific/Tongatapu Pacific/Truk
Pacific/Wake Pacific/Wallis Pacific/Yap Poland Portugal ROC ROK Singapore Turkey UCT US/Alaska US/Aleutian
US/Arizona US/Central US/East-Indiana US/Eastern US/Hawaii US/Indiana-Starke US/Michigan US/Mountain US/Pacific
US/Samoa UTC Universal W-SU WET Zulu
`
    .trim()
    .split(/\s+/),
);

/**
 * Provides the time zones from Node.js' own data (ICU) under the names that Dkron accepts on Linux. The table of a time
 * zone is created when it is first used.
 */
export class IntlZones implements ZoneSource {
  readonly #tables = new Map<string, ZoneTable>();
  readonly #localName: string;

  /** `localName`: name of the time zone for which '' and `Local` stand. */
  constructor(localName: string) {
    this.#localName = localName;
  }

  find(name: string): ZoneLookup {
    if (isDefaultZone(name)) return this.#known(this.#localName);
    // As in Go, paths are rejected before the time zone is searched, so this error comes first.
    if (name.includes('..') || name.startsWith('/') || name.startsWith('\\')) {
      return { ok: false, error: 'time: invalid location name' };
    }
    if (!zoneNames.has(name)) return unknown(name);
    return this.#known(name);
  }

  #known(name: string): ZoneLookup {
    let zone = this.#tables.get(name);
    if (zone === undefined) {
      const made = makeTable(name);
      if (made === null) return unknown(name);
      this.#tables.set(name, made);
      zone = made;
    }
    return { ok: true, zone };
  }
}

const unknown = (name: string): ZoneLookup => ({ ok: false, error: `unknown time zone ${name}` });

/** Creates the table of a time zone. Returns null if this build of Node.js has no data for it. */
function makeTable(name: string): ZoneTable | null {
  if (name === 'UTC') return ZoneTable.fixed(name, 0);
  const format = offsetFormat(name);
  return format === null ? null : new ZoneTable(name, (utcSeconds) => readOffset(format.format(utcSeconds * 1000)));
}

function offsetFormat(timeZone: string): Intl.DateTimeFormat | null {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset', year: 'numeric' });
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** Extracts the UTC offset in seconds from a text such as `2024, GMT+05:45`, `2024, GMT` or `1970, GMT-00:44:30`. */
function readOffset(text: string): number {
  const found = /GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/.exec(text);
  if (found === null) throw new Error(`unexpected time zone offset from Intl: ${text}`);
  const [, sign, hours = '0', minutes = '0', seconds = '0'] = found;
  const size = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
  return sign === '-' ? -size : size;
}

/** The server's own time zone. */
export interface ServerZone {
  /** A valid name for `IntlZones`. UTC if the system's time zone is unknown. */
  readonly name: string;
  /**
   * If the system's time zone could not be determined, the value of TZ or the path of the time zone file. Otherwise
   * null.
   */
  readonly unread: string | null;
}

/** Paths of the system's time zone files. */
interface ZoneFiles {
  readonly localTime: string;
  /** On Debian and similar systems, this file contains the name of the time zone. It may be outdated. */
  readonly nameOfLocalTime: string;
  readonly zones: string;
}

export const systemFiles: ZoneFiles = {
  localTime: '/etc/localtime',
  nameOfLocalTime: '/etc/timezone',
  zones: '/usr/share/zoneinfo',
};

/**
 * Determines the server's time zone from TZ and /etc/localtime, like the C library and Go. Intl can't be used for this:
 * it doesn't accept paths or a leading colon in TZ, and treats a replaced /etc/localtime as UTC.
 */
export function findServerZone(variable: string | undefined, files: ZoneFiles = systemFiles): ServerZone {
  if (variable === undefined) {
    const bytes = readIfThere(files.localTime);
    // The file doesn't exist if the time zone is UTC, or if this is not a Unix system.
    if (bytes === null) return { name: knownName(intlZoneName()) ?? 'UTC', unread: null };
    return known(nameOfFile(files.localTime, bytes, files), files.localTime);
  }
  const value = variable.replace(/^:/, '');
  if (value === '') return { name: 'UTC', unread: null };
  const file = resolve(files.zones, value);
  return known(knownName(value) ?? nameOfFile(file, readIfThere(file), files), variable);
}

const known = (name: string | null, source: string): ServerZone =>
  name === null ? { name: 'UTC', unread: source } : { name, unread: null };

const intlZoneName = (): string => new Intl.DateTimeFormat('en-US').resolvedOptions().timeZone;

/**
 * Returns the name of the time zone that a file describes. It is determined from the file's path, or by finding a
 * system file with the same content. Null if it is unknown.
 */
function nameOfFile(file: string, bytes: Buffer | null, files: ZoneFiles): string | null {
  if (bytes !== null && endsAsUtc(bytes)) return 'UTC';
  const path = bytes === null ? file : realpathSync(file);
  const name = knownName(zoneNameIn(path) ?? path);
  // In a container, /etc/localtime may be a link to UTC over which another zone file was mounted. So if the name is
  // that of UTC, the content has to be compared.
  if (bytes === null || (name !== null && !isNameOfUtc(name))) return name;
  const written = readIfThere(files.nameOfLocalTime)?.toString('latin1').trim() ?? '';
  const isAlike = (other: string): boolean =>
    !isNameOfUtc(other) && readIfThere(resolve(files.zones, other))?.equals(bytes) === true;
  return [written, ...zoneNames].find((other) => isAlike(other) && knownName(other) === other) ?? null;
}

/**
 * Returns the part of a path below a folder of time zones. Null if it isn't in one. The folder may have a suffix, such as
 * `zoneinfo.default` on macOS.
 */
export const zoneNameIn = (path: string): string | null => /.*\/zoneinfo(?:[.-][^/]+)?\/(.+)$/.exec(path)?.[1] ?? null;

/**
 * Whether a time zone file describes UTC. Its last line contains the rule for future times, which in this case has no
 * UTC offset and no daylight saving time.
 */
const endsAsUtc = (bytes: Buffer): boolean => /\n[A-Z]+0\n$/.test(bytes.toString('latin1', bytes.length - 16));

/**
 * Returns the time zone's name, or null if it is unknown or this build of Node.js has no data for it. Removes the
 * prefixes `posix/` and `right/`, because systems have up to three copies of each file.
 */
function knownName(text: string): string | null {
  const name = text.replace(/^(?:posix|right)\//, '');
  return zoneNames.has(name) && new IntlZones('UTC').find(name).ok ? name : null;
}

export function readIfThere(file: string): Buffer | null {
  try {
    return readFileSync(file);
  } catch {
    return null;
  }
}
