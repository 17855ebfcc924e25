<?php
// Laravel's queue and cache with phpredis. ../doc.go describes the environment.
//
// The backlog: SIZE delayed jobs of 630 bytes are due. Before each pop, Laravel moves all due jobs to
// the queue with one script, which also returns them.
require 'Illuminate/autoload.php';

use Illuminate\Cache\RedisStore;
use Illuminate\Cache\Repository;
use Illuminate\Container\Container;
use Illuminate\Queue\RedisQueue;
use Illuminate\Redis\RedisManager;

// A job whose reservation got no answer runs again after this many seconds. Laravel's default is 90.
const RETRY_AFTER = 15;

$size = (int) getenv('SIZE');
$container = new Container;
$redis = new RedisManager($container, 'phpredis', ['default' => ['host' => getenv('HOST'), 'port' => (int) getenv('PORT')]]);
$queue = new RedisQueue($redis, 'default', 'default', RETRY_AFTER);
$queue->setContainer($container);

function expect($what, $got, $want)
{
    if ($got !== $want) {
        throw new Exception("$what: got " . json_encode($got) . ', want ' . json_encode($want));
    }
}

function timed($what, $operation)
{
    $began = microtime(true);
    $result = $operation();
    printf("%s: %.1f s\n", $what, microtime(true) - $began);
    return $result;
}

set_exception_handler(function ($error) {
    echo $error->getMessage(), "\n";
    exit(1);
});

switch ($argv[1]) {
    case 'version':
        echo 'Laravel ', Illuminate\Foundation\Application::VERSION, ', phpredis ', phpversion('redis') ?: exit(1);
        break;

    case 'fill':
        $padding = str_repeat('x', 362);
        foreach (array_chunk(range(0, $size - 1), 500) as $numbers) {
            $redis->connection()->pipeline(function () use ($queue, $numbers, $padding) {
                foreach ($numbers as $number) {
                    $queue->later(0, 'Numbered', ['number' => $number, 'padding' => $padding]);
                }
            });
        }
        expect('jobs', $queue->size(), $size);
        break;

    case 'work':
        while (true) {
            $job = $queue->pop();
            if ($job === null) {
                usleep(200000);
                continue;
            }
            file_put_contents(getenv('LEDGER'), $job->payload()['data']['number'] . "\n", FILE_APPEND);
            $job->delete();
        }

    case 'check':
        expect('jobs', $queue->size(), 0);
        break;

    case 'bulk':
        timed("bulk of $size jobs", fn () => $queue->bulk(array_fill(0, $size, 'Numbered'), str_repeat('x', 400), 'bulk'));
        expect('cleared jobs', timed('clear', fn () => $queue->clear('bulk')), $size);
        break;

    case 'cache':
        $cache = new Repository(new RedisStore($redis, 'laravel'));
        $values = array_fill_keys(array_map(fn ($i) => "page:$i", range(1, $size)), str_repeat('x', 1000));
        timed("putMany of $size values", fn () => $cache->putMany($values, 600));
        expect('many returns the values', timed('many', fn () => $cache->many(array_keys($values))) === $values, true);
        break;

    default:
        throw new Exception("there is no step $argv[1]");
}
