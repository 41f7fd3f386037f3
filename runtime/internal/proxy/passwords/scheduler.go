package passwords

import (
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// workers is the number of hashes that run at once. At most one of them belongs to a heavy namespace.
	workers = 2
	// A namespace is heavy if its usage exceeds lightUsage. Usage is the time spent on its hashes, and halves every halfLife.
	lightUsage = 250 * time.Millisecond
	halfLife   = 10 * time.Second
	// maxWait is the time after which a request gives up its place. It is below Envoy's timeout.
	maxWait = 10 * time.Second
)

// queueLimits are the numbers of jobs that can wait for one namespace, for one of its users, and for that user from one address.
// A request beyond one of them gets 429, as it does after maxWait.
var queueLimits = []int{1024, 128, 32}

// job is the computation of one hash.
type job struct {
	matches func() bool
	// finish receives the result before done is closed.
	finish func(result)
	done   chan struct{}
	result result
	queued time.Time
}

// scheduler bounds the CPU for hashes and shares it fairly. The namespace with the lowest usage goes first. Heavy namespaces share one
// worker, which pauses after a wrong password for as long as the hash took. The zero value is ready to use.
type scheduler struct {
	mu         sync.Mutex
	namespaces map[string]*namespace
	running    int
	// heavyBusy is set during a heavy namespace's job and the pause after it.
	heavyBusy bool
}

type namespace struct {
	waiting queue
	running bool
	used    time.Duration
	usedAt  time.Time
}

func (n *namespace) usage() time.Duration {
	return time.Duration(float64(n.used) * math.Exp2(-float64(time.Since(n.usedAt))/float64(halfLife)))
}

// submit queues a job, or returns false if its queue is full.
func (s *scheduler) submit(name, user, client string, j *job) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.namespaces == nil {
		s.namespaces = map[string]*namespace{}
	}
	if s.namespaces[name] == nil {
		s.namespaces[name] = &namespace{}
	}
	j.queued = time.Now()
	ok := s.namespaces[name].waiting.push(j, []string{user, client}, queueLimits)
	s.dispatch()
	return ok
}

// dispatch starts the jobs that may run now. The caller holds the lock.
func (s *scheduler) dispatch() {
	for s.running < workers {
		var next *namespace
		var least time.Duration
		for name, n := range s.namespaces {
			switch usage := n.usage(); {
			case n.running:
			case n.waiting.size == 0 && usage == 0:
				delete(s.namespaces, name)
			case n.waiting.size > 0 && (next == nil || usage < least):
				next, least = n, usage
			}
		}
		heavy := least > lightUsage
		if next == nil || heavy && s.heavyBusy {
			return
		}
		s.running++
		next.running, s.heavyBusy = true, s.heavyBusy || heavy
		go s.run(next, next.waiting.pop(), heavy)
	}
}

func (s *scheduler) run(n *namespace, j *job, heavy bool) {
	start := time.Now()
	switch {
	case start.Sub(j.queued) > maxWait:
		j.result = busy
	case j.matches():
		j.result = accepted
	default:
		j.result = rejected
	}
	took := time.Since(start)
	j.finish(j.result)
	close(j.done)

	s.update(func() {
		s.running--
		n.running, n.used, n.usedAt = false, n.usage()+took, time.Now()
	})
	if heavy {
		if j.result == rejected {
			time.Sleep(took)
		}
		s.update(func() { s.heavyBusy = false })
	}
}

func (s *scheduler) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.dispatch()
}

// queue is a tree whose leaves hold jobs. The children of a node take turns.
type queue struct {
	key      string
	size     int
	children []*queue
	jobs     []*job
}

// push adds a job to the leaf at path. limits has the capacity of this node and of each node on the path.
func (q *queue) push(j *job, path []string, limits []int) bool {
	if q.size >= limits[0] {
		return false
	}
	if len(path) == 0 {
		q.jobs = append(q.jobs, j)
	} else {
		i := slices.IndexFunc(q.children, func(c *queue) bool { return c.key == path[0] })
		if i < 0 {
			i, q.children = len(q.children), append(q.children, &queue{key: path[0]})
		}
		if !q.children[i].push(j, path[1:], limits[1:]) {
			return false
		}
	}
	q.size++
	return true
}

// pop removes the next job of a queue that is not empty.
func (q *queue) pop() (j *job) {
	q.size--
	if len(q.children) == 0 {
		j = q.jobs[0]
		q.jobs = slices.Delete(q.jobs, 0, 1)
		return j
	}
	first := q.children[0]
	j, q.children = first.pop(), slices.Delete(q.children, 0, 1)
	if first.size > 0 {
		q.children = append(q.children, first)
	}
	return j
}
