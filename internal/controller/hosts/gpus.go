package hosts

import (
	"cmp"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// countGPUs returns the number of GPUs of a Host that may already be trimmed.
func countGPUs(host *fettlev1alpha1.Host) int {
	return cmp.Or(GPUs(host), capacity.InstalledGPUs(&host.Status))
}

func keepGPUCount(host *fettlev1alpha1.Host, count int) {
	if count != GPUs(host) {
		metav1.SetMetaDataAnnotation(&host.ObjectMeta, hoststatus.GPUCountKey, strconv.Itoa(count))
	}
}

// GPUs returns the number of GPUs of a cached Host, including lost ones.
func GPUs(host *fettlev1alpha1.Host) int {
	count, _ := strconv.Atoi(host.Annotations[hoststatus.GPUCountKey]) // 0 if it is absent
	return count
}
